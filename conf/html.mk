# The manuals as web pages.  mandoc links to a page that it finds in its working directory,
# and to Debian's site for the others.
MANUALS	:= $(sort $(notdir $(wildcard man/*.[3578])))

.PHONY: html
html: $(MANUALS:%=$(O)/html/%.html) $(O)/html/index.html
	@echo "the manuals begin at $(O)/html/index.html"

$(O)/html/%.html: man/%
	@mkdir -p $(@D)
	$(Q)(cd man && mandoc -T html -O 'toc,man=%N.%S.html;https://manpages.debian.org/%N.%S' $*) >$@.new
	@mv $@.new $@

$(O)/html/index.html: $(MANUALS:%=man/%)
	@mkdir -p $(@D)
	$(Q)(cd man && awk 'BEGIN { print "<!DOCTYPE html><title>clusterd manuals</title><ul>" } \
	    sub(/^\.Nd /, "") { print "<li><a href=\"" FILENAME ".html\">" FILENAME "</a>: " $$0 } \
	    END { print "</ul>" }' $(MANUALS)) >$@
