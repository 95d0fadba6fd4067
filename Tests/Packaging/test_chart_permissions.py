"""What users with few permissions can do and see. No pod runs."""

import re

from hosts import succeed


def test_the_digest_of_the_values_does_not_depend_on_passwords(chart, environment):
    def digest(value):
        return re.search(r"--values=(\w+)", succeed("helm", "template", "kafka", *chart, "--set", value, env=environment))[1]

    assert digest("global.password=a") == digest("global.password=b") != digest("image.tag=next")


def test_the_notes_name_permissions_that_are_still_in_force(chart, kubernetes):
    def notes(*values):
        return succeed("helm", "upgrade", "--install", "--no-hooks", "kafka", *chart, *values, env=kubernetes)

    notes("--set", "controllers.replaced=0,allowDowntime=true")
    kept = notes("--reuse-values")
    assert "lets controller 0 start" in kept and "allowDowntime is set" in kept
    assert "WARNING" not in notes("--reset-then-reuse-values", "--set", "controllers.replaced=null,allowDowntime=false")
