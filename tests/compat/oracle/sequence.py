"""Draws a sequence of actions from a seed, and shrinks one that fails."""

import random
from collections.abc import Callable
from typing import NamedTuple

import actions_admin as admin
import actions_groups as groups
import actions_records as records
import actions_share as share
from world import World

Action = Callable[[World], None]

# The actions of each theme, with their weights.
OFFSETS = {groups.commit_offsets: 3, groups.fetch_offsets: 3, groups.delete_offsets: 1, groups.list_groups: 0.5, groups.delete_groups: 1}
THEMES: dict[str, dict[Action, float]] = {
    "topics": {admin.create_topics: 1.5, admin.delete_topics: 1.5, admin.create_partitions: 1.5, admin.metadata: 3,
               admin.describe_partitions: 1, admin.find_coordinator: 1},
    "configs": {admin.alter_configs: 4, admin.describe_configs: 3, admin.list_config_resources: 0.3},
    "acls": {admin.create_acls: 3, admin.delete_acls: 1, admin.describe_acls: 1, admin.describe_cluster: 0.5},
    "records": {records.produce: 4, records.produce_idempotent: 6, records.repeat_request: 2, records.fetch: 3,
                records.fetch_in_session: 6, records.list_offsets: 4, records.delete_records: 1.5, records.end_of_epoch: 0.5,
                records.describe_producers: 1},
    "transactions": {records.produce_transactional: 8, records.commit_in_transaction: 4, records.end_transaction: 6,
                     records.restart_producer: 1, records.repeat_request: 2, records.fetch: 3, records.list_offsets: 1,
                     records.describe_transactions: 1, records.list_transactions: 0.5, records.describe_producers: 1,
                     groups.fetch_offsets: 2},
    "classic": {groups.classic_member: 22, groups.describe_classic: 2, **OFFSETS},
    "consumer": {groups.consumer_member: 16, groups.describe_consumer: 2, **OFFSETS},
    "streams": {groups.streams_member: 14, groups.describe_streams: 2, **OFFSETS},
    "share": {share.share_member: 3, share.share_fetch: 8, share.share_acknowledge: 8, records.produce: 6, share.describe_share: 1,
              share.describe_share_offsets: 1.5, share.alter_share_offsets: 0.7, share.delete_share_offsets: 0.5,
              groups.delete_groups: 0.5},
}
MAIN_THEMES = [["records"], ["transactions"], ["classic"], ["consumer"], ["streams"], ["share"], ["classic", "consumer"]]
FIRST_ACTIONS = {"acls": admin.first_acls, "share": share.first_share_configs}


class Step(NamedTuple):
    """A step has its own random numbers, so it does much the same when others are removed."""

    action: Action
    seed: int
    is_restricted: bool = False

    def run(self, world: World) -> None:
        world.random.seed(self.seed)
        world.is_restricted = self.is_restricted
        self.action(world)


def draw(seed: int) -> list[Step]:
    rng = random.Random(seed)
    themes = rng.choice(MAIN_THEMES) + [name for name in THEMES if rng.random() < (0.25 if name in ("topics", "configs", "acls") else 0.12)]
    weights = {action: weight for theme in themes for action, weight in THEMES[theme].items()}
    first = [admin.first_topics] + [action for theme, action in FIRST_ACTIONS.items() if theme in themes]
    steps = [Step(action, rng.getrandbits(32)) for action in first]
    for action in rng.choices(list(weights), list(weights.values()), k=rng.randint(12, 36)):
        is_restricted = "acls" in themes and rng.random() < (0.2 if action in THEMES["acls"] else 0.6)
        steps.append(Step(action, rng.getrandbits(32), is_restricted))
    return steps


def shrink(steps: list[Step], still_fails: Callable[[list[Step]], bool]) -> list[Step]:
    """Removes all steps of each action, and then single steps."""
    for action in dict.fromkeys(step.action for step in steps[:-1]):
        if still_fails(fewer := [step for step in steps[:-1] if step.action != action] + steps[-1:]):
            steps = fewer
    for i in reversed(range(len(steps) - 1)):
        if still_fails(fewer := steps[:i] + steps[i + 1 :]):
            steps = fewer
    return steps
