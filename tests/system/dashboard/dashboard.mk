# The dashboard and its JSON routes on real nodes: docs/DASHBOARD.md.
DASHBOARD_TESTS := tests/dashboard/routes.sh tests/dashboard/browser.sh
CHECK_RUN += $(DASHBOARD_TESTS)
check-dashboard: all ## test the dashboard: its JSON over HTTP, and the page in Chromium
	tests/run.py $(DASHBOARD_TESTS)
.PHONY: check-dashboard
