# The manuals as web pages.  mandoc links to a page that it finds in its working directory,
# and to Debian's site for the others.
MANUALS	:= $(sort $(notdir $(wildcard man/*.[3578])))

.PHONY: html
html: $(MANUALS:%=$(O)/html/%.html) $(O)/html/index.html $(O)/html/manual.css
	@echo "the manuals begin at $(O)/html/index.html"

# sed repairs two kinds of links to sections.  mandoc turns a hyphen into _ in the link,
# but not in its target.  And "SECTION in PAGE(N)" must lead to that other page.
$(O)/html/%.html: man/% conf/html.mk
	@mkdir -p $(@D)
	$(Q)(cd man && mandoc -T html \
	    -O 'toc,style=manual.css,man=%N.%S.html;https://manpages.debian.org/%N.%S' $*) >$@.new
	$(Q)sed -i -E -z -e ':a; s/(( id="| href="#)[^"-]*)-/\1_/g; ta' \
	    -e 's|href="(#[^"]*)("[^<]*</a>\s+in\s+<a class="Xr" href="([^"]*)")|href="\3\1\2|g' $@.new
	@mv $@.new $@

$(O)/html/manual.css: conf/manual.css
	@mkdir -p $(@D)
	$(Q)cp $< $@

# $(call html_list,HEADING,MANUALS) prints one part of the index.
html_list = awk 'BEGIN { print "<h2>$(1)</h2><ul>" } END { print "</ul>" } \
	sub(/^\.Nd /, "") { print "<li><a href=\"" FILENAME ".html\">" FILENAME "</a>: " $$0 }' $(2)
GUIDE	:= clusterd-admin.7

$(O)/html/index.html: $(MANUALS:%=man/%) conf/html.mk
	@mkdir -p $(@D)
	$(Q)(cd man && echo '<!DOCTYPE html><html lang="en"><meta charset="utf-8">' && \
	    echo '<meta name="viewport" content="width=device-width, initial-scale=1.0">' && \
	    echo '<link rel="stylesheet" href="manual.css">' && \
	    echo '<title>clusterd manuals</title><h1>clusterd manuals</h1>' && \
	    $(call html_list,The guide,$(GUIDE)) && \
	    $(call html_list,Commands,$(filter %.8,$(MANUALS))) && \
	    $(call html_list,Configuration and volumes,$(filter %.5,$(MANUALS))) && \
	    $(call html_list,Topics,$(filter-out $(GUIDE),$(filter %.7,$(MANUALS)))) && \
	    $(call html_list,The C library,$(filter %.3,$(MANUALS)))) >$@
