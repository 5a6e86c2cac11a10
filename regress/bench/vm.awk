# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Prints the tables of bench-vm.sh from lines ROW|SYSTEM|RATE|AIM|AIM|AIM.  The
# aims are shares of ext4, minimal and base.  "systems" names the columns.

{
	if (!($1 in seen)) { seen[$1] = 1; row[++rows] = $1 }
	# The samples of a cell are kept in ascending order.
	for (i = ++count[$1, $2]; i > 1 && rate[$1, $2, i - 1] > $3 + 0; i--)
		rate[$1, $2, i] = rate[$1, $2, i - 1]
	rate[$1, $2, i] = $3 + 0
	aim[$1, "ext4"] = $4; aim[$1, "minimal"] = $5; aim[$1, "base"] = $6
}

function median(r, s, n) {
	n = count[r, s]
	return (rate[r, s, int((n + 1) / 2)] + rate[r, s, int(n / 2) + 1]) / 2
}

function cell(r, s, m) {
	if ((m = median(r, s)) == 0)
		return sprintf("%8s%5s", count[r, s] ? 0 : "-", "")
	return sprintf("%8d %3d%%", m, 100 * (rate[r, s, count[r, s]] - rate[r, s, 1]) / m)
}

function share(r, s, got) {
	if (median(r, s) == 0)
		return "-"
	got = sprintf("%.2f", median(r, "ours") / median(r, s))
	if (aim[r, s] == "")
		return got
	return sprintf("%s (%.2f) %s", got, aim[r, s], (got + 0 >= aim[r, s] + 0 ? "met" : "missed"))
}

function show(line) {
	sub(/ +$/, "", line)
	print line
}

END {
	columns = split(systems, column, " ")
	line = sprintf("%-27s", "a second: median, spread")
	for (c = 1; c <= columns; c++) line = line sprintf("%8s%5s", column[c], "")
	show(line)
	for (j = 1; j <= rows; j++) {
		line = sprintf("%-27s", row[j])
		for (c = 1; c <= columns; c++) line = line cell(row[j], column[c])
		show(line)
	}
	for (j = 0; j <= rows; j++) {
		line = sprintf(j ? "%-27s" : "\n%-27s", j ? row[j] : "ours as a share (aim) of")
		for (c = 1; c <= columns; c++)
			if (column[c] != "ours")
				line = line sprintf("  %-18s", j ? share(row[j], column[c]) : column[c])
		show(line)
	}
}
