"""The tests that play steps on a cluster. 'make test-all' runs their short forms, and 'make soak' their long ones."""

from dataclasses import dataclass

from .suites import SUITES

POSTGRES = "tests/postgres/run.py"
MAJOR = "tests/postgres/major.sh"
MIRROR = "tests/mirror/cluster.py"
UPGRADES = "tests/upgrades/cases.py"
QUICK_UPGRADES = "working harmless answered postgres sqlite consumed ipv6 terminal"
PROTECTION = "tests/protection/run.py"
SITES = "tests/machines/prepare.sh out/machines apps; tests/mirror/sites.py"
ON_DOCKER = 'PATH="$PWD/out/docker:$PATH" ENGINE=docker'
UPGRADED_PROJECT = f'export RELEASED="$PWD/out/machines/released/pryvd" ARGS=upgraded\n{SUITES["compose"].script()}'
RELEASED_HISTORY = """tests/releases.sh out/releases 0.9
RELEASED="$PWD/out/machines/released/pryvd" HISTORY_OF="$PWD/out/releases/0.9/pryvd" tests/mirror/released.py"""
MIXED_MIRROR = 'RELEASED="$PWD/out/machines/released/pryvd" tests/mirror/mixed.py'
TRAEFIK = "tests/cached.sh out/traefik traefik micromamba create -q -y -p {} -c conda-forge traefik; tests/compose/traefik.py out/traefik/bin/traefik"
POSTFIX = 'tests/cached.sh out/postfix "$(cat tests/compose/postfix.sh)" tests/compose/postfix.sh {}; tests/compose/postfix.py out/postfix/image.tar'
HALF_DEAD = "disk_hangs disk_fails disk_is_full engine_dies engine_hangs guard_hangs other_guard_hangs network_outage"


@dataclass(frozen=True)
class Scenario:
    name: str
    long: str
    # Empty if only 'make soak' runs the scenario.
    short: str = ""
    checks_time_limits: bool = False
    needs_micromamba: bool = False
    # The folders of src/pryvd whose changes make CI run the scenario.
    folders: tuple[str, ...] = ()


def with_steps(name: str, command: str, short: str, more: str = "") -> Scenario:
    return Scenario(name, f"{command} {short} {more}", f"{command} {short}")


def suite(name: str, short: str, needs_micromamba: bool = False) -> Scenario:
    """`short` sets the variables that shorten the suite."""
    return Scenario(name, SUITES[name].script(), f"export {short}\n{SUITES[name].script()}", needs_micromamba=needs_micromamba)


# CI runs one of these whose folders have changed. They take turns by the commit.
CI_SCENARIOS = [
    Scenario("compose", "", f"export ARGS=files\n{SUITES['compose'].script()}", needs_micromamba=True, folders=("Compose",)),
    Scenario("postgres", "", f"{POSTGRES} --nodes 1 create_plain add_archive restore_to_second", folders=("Agent/Replicas", "Hosting/BuiltIn")),
    Scenario("backups", "", "tests/backups/run.py --seed 7 restore_older", folders=("Backup", "Operations/Backup", "Operations/Restore")),
    Scenario("protection", "", f"{PROTECTION} machine_is_lost", folders=("Health", "Leader", "Standbys", "Operations/Standby")),
]

SCENARIOS = [
    suite("years", 'ARGS="--days 40"'),
    suite("compose", 'ARGS="files kept networks mastodon hooks protective_keys shuffled mounted_failover failover"', needs_micromamba=True),
    Scenario("traefik", TRAEFIK, TRAEFIK, needs_micromamba=True),
    Scenario("postfix", POSTFIX, POSTFIX),
    Scenario("postfix-docker", f"export {ON_DOCKER}; {POSTFIX}"),
    Scenario("compose-upgrade", UPGRADED_PROJECT, UPGRADED_PROJECT, needs_micromamba=True),
    # Docker's own address pools are used up after about 30 networks.
    suite("crowd", "PROJECTS=40"),
    Scenario("protection", PROTECTION, f"{PROTECTION} daemon_hangs machine_is_lost voter_is_lost"),
    Scenario("protection-contents", "tests/protection/contents.py", "tests/protection/contents.py"),
    Scenario("protection-Speed", PROTECTION, checks_time_limits=True),
    Scenario("scaling", "tests/protection/scaling.py"),
    Scenario("mirror-cluster", MIRROR, f"{MIRROR} standby_dies roles_are_swapped sender_crashes backup all_machines_reboot standby_is_the_default power_cut_loses_containers"),
    Scenario("mirror-balance", "tests/mirror/balance.py", "PROJECTS=6 SPREAD_AFTER=10s tests/mirror/balance.py"),
    Scenario("confirmations", "ROUNDS=300 tests/mirror/confirmations.py", "tests/mirror/confirmations.py power home_returns_first standby_is_lost_too home_crashes_out_of_sync"),
    Scenario("confirmations-docker", f"{ON_DOCKER} ROUNDS=24 tests/mirror/confirmations.py"),
    Scenario("sites", f"{SITES} 25; {SITES} 80 3600", f"{SITES} 25", checks_time_limits=True, needs_micromamba=True),
    Scenario("silences", "ROUNDS=50 tests/mirror/confirmations.py silences", "ROUNDS=4 tests/mirror/confirmations.py silences"),
    Scenario("mirror-contract", "tests/mirror/contract.py", "tests/mirror/contract.py keeps_points_that_can_be_opened_and_restored takes_over"),
    Scenario("mirror-restores", "tests/mirror/restores.py", "tests/mirror/restores.py undoes_a_restore_that_does_not_start fails_over_to_the_old_data"),
    with_steps("mirror-visitors", MIRROR, "failover_is_reported outdated_proxy"),
    Scenario("mirror-half-dead", f"HOMES_DISK=1 {MIRROR} {HALF_DEAD}", f"HOMES_DISK=1 {MIRROR} disk_hangs engine_dies", checks_time_limits=True),
    with_steps("mirror-upgrade", f'RELEASED="$PWD/out/machines/released/pryvd" {MIRROR}', "upgrade_mirror machine_dies"),
    Scenario("mirror-released", RELEASED_HISTORY, RELEASED_HISTORY),
    Scenario("mirror-mixed", MIXED_MIRROR, MIXED_MIRROR),
    Scenario("upgrades", f"{UPGRADES} --nodes 1", f"{UPGRADES} --nodes 1 {QUICK_UPGRADES} routed"),
    Scenario("upgrades-cluster", UPGRADES, f"{UPGRADES} {QUICK_UPGRADES}"),
    Scenario("upgrades-seeded", "tests/upgrades/seeded.py", "tests/upgrades/seeded.py --upgrades 20 --shops 4 --death-interval 30"),
    Scenario("upgrades-planted", "tests/upgrades/planted.py"),
    Scenario("postgres", POSTGRES, POSTGRES),
    with_steps("postgres-user", f"{ON_DOCKER} {POSTGRES}", "create_with_own_user cut_primary"),
    with_steps("postgres-alone", f"{POSTGRES} --nodes 1", "create_plain add_archive restart_with_archive restore_to_second",
               "reset_disk_with_archive skip_bad_backup restore_older_password roll_back_password"),
    Scenario("postgres-advice", f"{POSTGRES} create_alone restore_lost_folder restore_all_lost adopt_lost_folder put_folder_back "
             "forget_lost_folder restore_on_other_node adopt_moved_copy fail_over_to_standby prefer_archive_to_moved_copy "
             "restore_over_old_disk restore_damaged_page undo_restore"),
    Scenario("postgres-password", f"{POSTGRES} --nodes 1 create_plain only_database add_repository restore_older_password"),
    Scenario("postgres-bad-backup", f"{POSTGRES} --nodes 1 create_plain add_archive make_bad_backup restore_cluster"),
    Scenario("postgres-major", f"{MAJOR} --nodes 1 create_plain add_content lack_extension fail_to_load lose_rows add_bulk upgrade upgrade",
             f"{MAJOR} --nodes 1 create_plain add_content lack_extension fail_to_load upgrade upgrade_and_return", needs_micromamba=True),
    Scenario("postgres-major-kills", f"{MAJOR} --nodes 1 create_plain add_content cut_power_at_each_step kill_daemon_at_each_step "
             "kill_container_at_each_step", needs_micromamba=True),
    Scenario("postgres-major-replicas", f"{MAJOR} create add_content fail_to_load upgrade upgrade_and_return cut_converting_primary",
             needs_micromamba=True),
    Scenario("postgres-major-standby", f"{MAJOR} create_with_standby add_content add_users return_after_erasure return_with_data", needs_micromamba=True),
    Scenario("postgres-major-archive", f"{MAJOR} --nodes 1 create_plain add_archive add_content restore_across_upgrade", needs_micromamba=True),
    Scenario("wordpress-upgrade", "tests/machines/prepare.sh out/machines apps; tests/machines/apps/upgrade.py", needs_micromamba=True),
    Scenario("postgres-mounts", f"{POSTGRES} create_plain mount_into_data switchover halt_copies checkpoint_without_follower"),
    Scenario("backups-random", "tests/backups/run.py --more 20", "tests/backups/run.py --seed 7 restore_older reuse_name lose_cluster fill_disk fill_disk exceed_short_pause"),
    Scenario("postgres-providers", "tests/postgres/providers.sh", "tests/postgres/providers.sh use_s3 restore_cluster", needs_micromamba=True),
    Scenario("postgres-administration", f"{POSTGRES} create subscribe report_unreplicated drop_role override_settings block_replay "
             "expire_role raise_limit stall_replication_client set_up_backups switch_without_repository restore_dropped_database"),
    Scenario("postgres-projects", f"{POSTGRES} create_with_files use_service_names clone_project set_up_backups restore_one_moment "
             "undo_migration test_restore fail_two_databases"),
    Scenario("postgres-checks", f"{POSTGRES} create report_idle full_connections hung_engines hung_postmaster"),
    Scenario("postgres-archive", f"{POSTGRES} create set_up_backups restore_random_seconds close_gap"),
    Scenario("postgres-cases", f"{POSTGRES} create_with_bad_init use_pooler exceed_memory set_up_backups damage_page "
             "keep_logical_slot own_access_rules"),
    Scenario("postgres-old-disks", f"REPLICAS=2 {POSTGRES} create stop_and_start old_primary_with_late_follower "
             "intact_primary_with_late_follower accept_intact_primary accept_old_primary old_follower_with_late_primary "
             "accept_old_follower intact_follower_with_late_primary rewind_waiting_commits"),
    Scenario("postgres-unlogged", f"{POSTGRES} create keep_unlogged_tables keep_large_unlogged_table"),
    Scenario("postgres-collations", f"{POSTGRES} create_with_old_library change_library add_line fail_to_rebuild"),
    Scenario("postgres-images", f"{POSTGRES} create_with_wrapper switchover"),
    Scenario("postgres-half-dead", f"HOMES_DISK=1 {POSTGRES} create {HALF_DEAD}", checks_time_limits=True),
]
