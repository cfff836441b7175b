# The manual as a static site.
SITE_TOOLS := $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/skiff/site/bin
site lint: export PATH := $(PATH):$(SITE_TOOLS)
site: ## the manual as a static site with search, in build/site (SOURCE_URL=URL of the source's files)
	@deploy/deps.sh site
	@deploy/site/build.py build/site
.PHONY: site
