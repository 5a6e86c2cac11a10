# The recipes of clusterd-recipes(7), with the real programs.
.PHONY: check-recipes
check-recipes:
	@O=$(O) sh regress/systems/recipes.sh $(RECIPES)

# README and the guide, on booted machines.
.PHONY: check-stock
check-stock:
	@O=$(O) sh regress/stock/run.sh $(STEPS)
