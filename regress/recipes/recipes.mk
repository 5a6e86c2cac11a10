# The recipes of clusterd-recipes(7), with the real programs.
.PHONY: check-recipes
check-recipes:
	@O=$(O) sh regress/systems/recipes.sh $(RECIPES)
