# Writes the conditions of shell/health/health_table.c into their manual.
.PHONY: health-manual
health-manual: $(O)/bin/clustershell
	regress/lint/health.sh $< man/clusterd-health.7 >$(O)/clusterd-health.7
	cp $(O)/clusterd-health.7 man

# Writes the keys of clusterd/config/conf_field.c into the schema for editors.
$(call prog,regress/lint/conf_schema,regress/lint/conf_schema.c clusterd/base/log.c,$(TEST_LIBS))
$(O)/regress/lint/schema_test: | $(O)/regress/lint/conf_schema $(O)/regress/conf/confcheck
.PHONY: conf-schema
conf-schema: $(O)/regress/lint/conf_schema
	$< >$(O)/cluster.schema.json
	cp $(O)/cluster.schema.json conf
