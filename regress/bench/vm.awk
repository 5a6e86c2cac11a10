# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Prints the tables of bench-vm.sh from lines ROW|SYSTEM|RATE|AIM|AIM|AIM.  The
# aims are shares of ext4, minimal and base.  "systems" names the columns.

# Adds a value to the list of a row and system, which stays in ascending order.
function insert(r, s, value, i) {
	for (i = ++count[r, s]; i > 1 && rate[r, s, i - 1] > value; i--)
		rate[r, s, i] = rate[r, s, i - 1]
	rate[r, s, i] = value
}

{
	if (!($1 in seen)) { seen[$1] = 1; row[++rows] = $1 }
	insert($1, $2, $3 + 0)
	turn[$1, $2, count[$1, $2]] = $3 + 0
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

function share(r, s, got, i) {
	if (median(r, s) == 0)
		return "-"
	for (i = 1; i <= count[r, s]; i++)
		if (turn[r, s, i] > 0)
			insert(r, "ours/" s, turn[r, "ours", i] / turn[r, s, i])
	got = sprintf("%.2f", median(r, "ours/" s))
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
