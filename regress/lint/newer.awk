# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Prints the style faults of C files: a line over 80 columns, a comment with "Who"
# as a subject, and a source that does not begin with a comment, unless its header does.

function width(line,  at)
{
	while ((at = index(line, "\t")) > 0)
		line = substr(line, 1, at - 1) \
		    substr("        ", 1, 8 - (at - 1) % 8) substr(line, at + 1)
	return length(line)
}

# The two lines of the licence come first, then an empty line.
function described(file,  line, n, found)
{
	while (++n <= 4 && (getline line <file) > 0)
		found = found || (n > 2 && line ~ /^\/\*/)
	close(file)
	return found
}

function fault(what)
{
	print FILENAME ":" FNR ": " what
}

FNR == 1 {
	header = FILENAME
	sub(/\.c$/, ".h", header)
	if (!described(FILENAME) && !described(header))
		fault("no first comment says what the file is for")
}
length > 10 && !/"/ && width($0) > 80 { fault("over 80 columns") }
/(\/\*|^[ \t]*\*|\. ) +Who(ever)? [a-z]/ { fault("name the subject") }
