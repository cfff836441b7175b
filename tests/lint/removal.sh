#!/bin/bash
# D-REMOVAL: in broker/, only broker/storage/log/removal.c unlinks, renames or truncates files, or deletes objects. The exceptions are listed here.
set -u
cd "$(dirname "$0")/../.." || exit 2

# FILE:FUNCTION, below broker/.
allowed=(
  # They empty or shorten indexes, snapshots, checkpoints, notes and the file that keeps space.
  storage/log/abort_index.c:write_abort_file storage/log/log_abort_list.c:write_abort_list storage/log/log_inspect.c:write_new_index
  storage/log/segment.c:write_file storage/log/log_swap.c:write_swapped_index storage/log/log_save.c:write_file_end
  storage/log/log_producers.c:plog_write_snapshot_at storage/log/checkpoint_file.c:write_temporary
  storage/log/log_aside_damage.c:write_text_wait replication/replica_scrub.c:scrubber_save storage/log/log_truncate.c:write_limit
  storage/disks/disk_space.c:log_dir_free_kept_space storage/disks/disk_space.c:log_dir_lend_kept_space
  # They begin or give up a copy whose original is still in its place.
  storage/log/log_copy.c:plog_copy_segment storage/log/log_copy.c:plog_empty_copy storage/log/log_mirror.c:open_mirror_file
  storage/log/log_patch.c:begin_splice storage/log/log_swap.c:plog_swap_open storage/log/log_aside_damage.c:copy_tail_wait
  # They change a segment only behind its last batch.
  storage/log/log_append.c:cut_back storage/log/segment.c:segment_give_back storage/log/log_scan.c:pad_emptied_first
  # A start begins the journal again only after it has replayed the old one.
  storage/log/journal.c:reserve_journal_file
  # The catalog's objects describe topics and groups.
  server/catalog.c:begin_catalog_call server/catalog.c:on_catalog_call_done
  # `skiff adopt` and `skiff export-kafka` replace metadata logs and notes, and shorten an index.
  cli/migrate/adopt.c:keep_adoption_marker cli/migrate/export.c:remove_notes_of_log cli/migrate/folder.c:folder_remove
  cli/migrate/migration.c:hand_over_dirs cli/migrate/link_ending.c:rewrite_segment_tail
  # Files of commands: archives, repaired indexes, locks, the audit log.
  cli/backup/archive.c:create_archive_file cli/backup/archive.c:write_manifest cli/offline/audit_files.c:audit_replace
  cli/offline/check_log.c:open_audited_lock cli/server_stop.c:remove_pid_file process/audit_file.c:rotate_audit_file
  # Profiles, and a bundle that could not be written to its end.
  cli/profiles.c:run_profile_delete cli/profiles.c:write_profile_file cli/bundle/bundle.c:save_bundle
  # The note with which `skiff produce --resume` goes on.
  cli/records/copy_progress.c:save_copy_progress
  # The console's files in memory: a request's body, and what a command has said.
  http/site.c:take_visit_body cli/console/page_command.c:take_command_messages
  # The file in memory from which librdkafka reads a client's certificates.
  cli/records/java_login.c:put_chain_into_file
  # The user has asked for a data directory that goes with the process.
  process/data_place.c:remove_throwaway_entry cli/command/local_cluster.c:remove_visited_path
)

# Prints FILE:FUNCTION for each use. A function begins in the first column, as clang-format puts it.
find_uses() {
  local words='env_(unlink|rename|truncate)|ENV_OPEN_TRUNCATE|STORE_DELETE|O_TRUNC'
  local calls='unlink(at)?|remove|rename(at2?)?|f?truncate(64)?|fallocate|creat'
  find broker -name '*.[ch]' ! -path broker/storage/log/removal.c -exec awk -v words="$words" -v calls="$calls" '
    FNR == 1 { name = "" }
    /^[A-Za-z]/ && match($0, /[A-Za-z0-9_]+\(/) { name = substr($0, RSTART, RLENGTH - 1) }
    /^ *(\/\*|\* )/ { next }
    $0 ~ "(^|[^A-Za-z0-9_])((" words ")([^A-Za-z0-9_]|$)|(" calls ")\\()" { print substr(FILENAME, 8) ":" name }' {} + | sort -u
}

bad=0
check() { # WHAT WRONG: what is wrong, or nothing
  if [ -z "$2" ]; then
    echo "ok - $1"
  else
    echo "not ok - $1; not so: ${2//$'\n'/ }"
    bad=1
  fi
}

uses=$(find_uses)
listed=$(printf '%s\n' "${allowed[@]}")
check "files and objects are removed through broker/storage/log/removal.h" "$(grep -vxF "$listed" <<<"$uses")"
check "each exception is still needed" "$(grep -vxF "$uses" <<<"$listed")"
exit "$bad"
