"""scripts/upgrades.sh runs these tests."""

import pytest

# A failed assertion in these modules shows its values too.
pytest.register_assert_rewrite("load", "mixed_cluster", "records", "writer")
