//! The list of all scenarios, in the order in which they run. `tests/tiers.txt` selects the short ones.

mod administration;
mod backups;
mod boundary;
mod bringup;
mod cascade;
mod causes;
mod cell_etcd;
mod certificates;
mod clients;
mod collations;
mod comebacks;
mod copies;
mod corrections;
mod damage;
mod defaults;
mod direct;
mod disasters;
mod elections;
mod etcd;
pub mod external;
pub mod failover;
mod failures;
mod false_alarms;
mod fences;
mod forced;
mod full_node;
mod further_databases;
mod growth;
mod handover;
mod hang;
mod health;
mod idle_cost;
mod imports;
mod internal_tls;
mod interruptions;
mod logins;
mod neighbors;
mod network_policies;
mod new_bucket;
mod nodes;
mod observability;
mod online;
mod parameters;
mod password;
mod plugin;
mod ports;
mod privileges;
pub mod proposal;
mod readers;
mod reads;
mod recovery;
mod rehearsal;
mod renewal;
pub mod replicas;
mod repository;
mod restore;
mod returns;
mod rollout;
mod scaling;
mod second_owner;
mod server_rollout;
mod shards;
mod single;
mod sizes;
mod sizing;
mod slots;
mod snapshots;
mod speed;
mod stranded;
mod tags;
mod takeover;
mod tutorial;
pub mod upgrade;
mod versions;
mod volumes;

use futures::future::BoxFuture;
use testbed::NodeOptions;

use crate::bench::{Bench, two_cells};

/// An end-to-end test on the node.
pub struct Scenario {
    /// Name for the command line.
    pub name: &'static str,
    /// Heading in the report.
    pub title: &'static str,
    /// True if the scenario also supports long runs (`make soak`).
    pub soaks: bool,
    /// The nodes of a scenario that does not run on the shared one.
    pub own_nodes: Option<fn() -> NodeOptions>,
    pub play: Play,
}

/// The namespaces in which scenarios create clusters.
pub fn namespaces() -> impl Iterator<Item = &'static str> {
    let own = [
        administration::NAMESPACE,
        boundary::NAMESPACE,
        boundary::VICTIM,
        cell_etcd::NAMESPACE,
        disasters::NAMESPACE,
        etcd::NAMESPACE,
        external::NAMESPACE,
        further_databases::NAMESPACE,
        growth::NAMESPACE,
        handover::NAMESPACE,
        internal_tls::NAMESPACE,
        neighbors::NAMESPACE,
        network_policies::NAMESPACE,
        versions::STAGING,
        rollout::NAMESPACE,
        single::NAMESPACE,
        sizes::NAMESPACE,
        stranded::NAMESPACE,
        takeover::FORMER,
    ];
    [two_cells().namespace].into_iter().chain(bringup::NAMESPACES).chain(sizing::NAMESPACES).chain(own)
}

type Play = for<'a> fn(&'a mut Bench) -> BoxFuture<'a, anyhow::Result<()>>;

macro_rules! scenario {
    ($theme:ident::$name:ident, $title:literal) => {
        Scenario {
            name: concat!(stringify!($theme), "::", stringify!($name)),
            title: $title,
            soaks: false,
            own_nodes: None,
            play: |bench| Box::pin($theme::$name(bench)),
        }
    };
}

/// A scenario that repeats its steps in long runs.
macro_rules! soak {
    ($theme:ident::$name:ident, $title:literal) => {
        Scenario { soaks: true, ..scenario!($theme::$name, $title) }
    };
}

impl Scenario {
    /// True if it begins with an earlier release of the operator.
    pub fn is_upgrade(&self) -> bool {
        self.name.starts_with("upgrade::") || self.name.contains("::an_upgrade_")
    }

    /// The same scenario on nodes of its own.
    const fn on(self, nodes: fn() -> NodeOptions) -> Self {
        Self { own_nodes: Some(nodes), ..self }
    }
}

/// All scenarios, in the order in which they run.
pub const SCENARIOS: &[Scenario] = &[
    scenario!(online::a_cluster_comes_online_after_one_apply, "From one kubectl apply to the first write"),
    scenario!(online::the_agent_creates_the_tables_of_the_poolers, "Poolers create a first backup"),
    scenario!(ports::no_port_serves_a_stranger, "A caller without credentials tries each port"),
    scenario!(defaults::no_password_is_logged, "Statements contain a password"),
    scenario!(defaults::protection_covers_the_surroundings, "A protected cluster loses nothing around it"),
    // It needs a database that has had no owner.
    scenario!(second_owner::a_long_reader_holds_up_only_its_table, "A second owner meets a long reader"),
    scenario!(failover::a_deleted_primary_is_replaced, "The primary's pod is deleted"),
    scenario!(failover::a_killed_primary_recovers, "The primary's PostgreSQL is killed"),
    scenario!(hang::a_hanging_primary_is_restarted, "The primary's PostgreSQL hangs"),
    scenario!(false_alarms::a_primary_behind_locks_stays, "A superuser holds locks for long"),
    scenario!(false_alarms::a_stall_of_all_volumes_passes, "All instances stall together"),
    scenario!(fences::a_replaced_primary_answers_nobody, "A client still reaches a primary that is cut off"),
    scenario!(fences::a_primary_closes_only_on_two_signs, "The standbys stop, and the API server is away"),
    scenario!(hang::a_primary_that_cannot_commit_is_replaced, "The primary's WAL hangs"),
    scenario!(health::alerts_fire_and_clear, "Lag, used connections and old ids"),
    scenario!(health::a_slow_primary_stays, "Ten minutes of load on busy cores"),
    scenario!(hang::a_slow_crash_recovery_is_not_interrupted, "A crash recovery takes long"),
    scenario!(
        failover::a_diverged_primary_follows_the_new_one,
        "An isolated primary writes WAL that no standby has"
    ),
    scenario!(failover::a_drain_evicts_one_instance_at_a_time, "kubectl drain evicts two instances"),
    soak!(handover::the_primary_moves_without_a_failed_statement, "Switchovers in a row"),
    scenario!(interruptions::the_operator_is_killed_in_each_step, "Handovers lose the operator"),
    scenario!(interruptions::the_successor_is_killed_in_each_step, "Handovers lose the successor"),
    scenario!(interruptions::a_drain_ends_the_wait_for_a_checkpoint, "A drain meets a slow checkpoint"),
    scenario!(interruptions::an_aborted_rewind_is_replaced_by_a_copy, "A rewind is aborted"),
    scenario!(elections::poolers_have_their_own_superuser, "The poolers have a superuser of their own"),
    scenario!(elections::a_new_copy_hides_no_write, "Only an absent primary has the newest writes"),
    scenario!(snapshots::a_rolled_back_standby_hides_no_write, "A standby comes back from a snapshot"),
    scenario!(elections::the_last_volume_wins, "Two volumes are lost"),
    scenario!(elections::a_cut_off_operator_deposes_nobody, "Only the operator cannot reach the primary"),
    scenario!(elections::a_returning_primary_has_synchronous_standbys, "A former primary leads again"),
    scenario!(elections::a_restarted_standby_keeps_its_writes, "A standby lags, and the others crash"),
    scenario!(elections::orchestrators_elect_a_restarted_standby, "Lag and crashes in a paused cluster"),
    scenario!(elections::a_restarted_primary_shows_no_lone_commit, "The primary restarts alone"),
    scenario!(elections::an_election_awaits_stalled_replay, "Replay stalls, and the primary crashes"),
    scenario!(elections::orchestrators_await_stalled_replay, "Replay stalls in a paused cluster"),
    scenario!(elections::restarted_orchestrators_stop_no_election, "Orchestrators start without a primary"),
    scenario!(
        elections::a_returning_standby_completes_the_quorum,
        "The cohort has two members in a failover"
    ),
    scenario!(elections::a_hanging_repository_stops_no_promotion, "The repository hangs in a failover"),
    scenario!(elections::a_busy_successor_takes_over, "A long query runs on the successor"),
    scenario!(elections::an_unannounced_term_is_replaced, "No pooler announces the primary"),
    scenario!(elections::an_abandoned_timeline_is_left_behind, "The archive has an abandoned timeline"),
    scenario!(elections::kept_sessions_leave_a_silent_primary, "The primary's network dies"),
    scenario!(elections::a_deposed_primary_holds_up_no_statement, "Statements wait in a deposed primary"),
    scenario!(elections::a_deadlocked_primary_is_replaced, "A deposed primary has an open transaction"),
    scenario!(returns::a_primary_returns_on_its_volume, "The primary's pod is gone at once, and returns"),
    scenario!(returns::a_killed_primary_needs_no_new_pod, "A pooler waits for a killed postmaster"),
    scenario!(returns::a_primary_recovers_too_late, "A killed primary is back just after the votes"),
    scenario!(returns::a_slow_shutdown_needs_no_new_pod, "A former primary is slow to shut down"),
    scenario!(
        sizes::a_start_needs_nobody,
        "A standby starts beside a silent primary and a hanging repository"
    ),
    scenario!(sizes::a_slow_start_is_not_interrupted, "A standby needs long to start"),
    scenario!(sizes::a_slow_rewind_is_not_interrupted, "A former primary needs long for its rewind"),
    scenario!(sizes::a_rewind_gets_removed_wal_from_the_archive, "The primary fails long after a checkpoint"),
    scenario!(sizes::unrewindable_data_is_restored_in_place, "No rewind works"),
    scenario!(sizes::a_recovery_that_stands_still_is_repaired, "A recovery stands still"),
    scenario!(
        sizes::a_slow_checkpoint_postpones_a_switchover_but_no_drain,
        "The primary's checkpoint is slow"
    ),
    soak!(sizes::switchovers_on_busy_cores_are_measured, "Switchovers on busy cores"),
    soak!(sizes::a_large_busy_database_heals, "A large, busy database on slow storage"),
    soak!(elections::combined_faults_lose_no_write, "Random faults are combined"),
    scenario!(clients::clients_reach_postgresql_directly, "Direct access, and long transactions"),
    scenario!(clients::python_clients_work_from_the_secret, "Drivers and ORMs in Python use a Secret"),
    scenario!(direct::the_services_lead_to_their_instances, "The Services of the primary and the standbys"),
    scenario!(direct::full_instances_stop_no_failover, "Clients use up all connections"),
    scenario!(
        direct::no_session_stays_on_a_former_primary,
        "Direct clients in a failover without the operator"
    ),
    soak!(direct::the_secret_is_measured, "The speed of direct clients"),
    scenario!(clients::gitea_keeps_its_data, "Gitea is switched over, rolled out and restored"),
    scenario!(clients::the_table_of_clients_is_true, "Drivers and tools connect"),
    scenario!(
        clients::gateways_drain_and_share_their_certificate,
        "A gateway drains, and direct access gets TLS"
    ),
    scenario!(plugin::kubectl_multigres_manages_a_database, "kubectl multigres manages a database"),
    scenario!(failures::databases_survive_a_kubelet_restart, "The kubelet is killed"),
    scenario!(failures::databases_survive_an_outage_of_etcd, "etcd is unreachable for a minute"),
    scenario!(failures::databases_survive_the_loss_of_etcd, "etcd loses all data"),
    scenario!(failures::a_failover_works_without_the_operator, "A failover without the operator"),
    scenario!(password::a_changed_password_is_applied, "The superuser's password is changed"),
    scenario!(
        password::a_quorum_with_a_wrong_password_recovers,
        "A wrong password for two of three instances"
    ),
    scenario!(password::a_lost_password_is_restored, "The password Secret is deleted"),
    scenario!(
        logins::a_role_writes_while_its_password_changes,
        "The password of an application's role changes"
    ),
    scenario!(
        privileges::an_owner_gets_only_what_it_declares,
        "An owner shadows the names in the operator's SQL"
    ),
    scenario!(
        administration::restores_and_settings_stop_no_failover,
        "Foreign dumps are restored, and settings reset"
    ),
    scenario!(boundary::another_namespace_changes_nothing, "A cluster of another namespace names this etcd"),
    scenario!(parameters::a_session_survives_ten_reloads, "Parameters and rules are reloaded"),
    scenario!(parameters::half_of_a_change_is_taken_back, "An edit arrives during a rollout"),
    scenario!(renewal::clients_get_a_renewed_certificate, "The certificate of a gateway is renewed"),
    scenario!(reads::standbys_serve_reads, "Clients read from standbys"),
    scenario!(reads::reads_fail_without_standbys, "Clients read without a standby"),
    scenario!(scaling::a_pool_grows_and_shrinks, "A pool grows and shrinks"),
    scenario!(scaling::a_primary_is_scaled_away, "A pool loses the instance that leads"),
    scenario!(backups::a_standby_takes_backups, "Backups by request and by schedule"),
    scenario!(
        backups::a_backup_survives_a_killed_operator,
        "The operator is killed in the middle of a backup"
    ),
    scenario!(backups::a_failover_does_not_wait_for_a_backup, "The primary's pod is deleted during a backup"),
    soak!(backups::the_archive_stops_growing, "Rounds of writing and full backups"),
    scenario!(backups::a_failing_archive_is_reported, "WAL cannot be archived"),
    scenario!(certificates::certificates_are_renewed_automatically, "Certificates between instances expire"),
    scenario!(stranded::a_stranded_standby_follows_again, "An unfinished election strands a standby"),
    scenario!(stranded::a_failed_repair_stops_no_instance, "An orchestrator fails to repair a standby"),
    scenario!(stranded::stranded_standbys_keep_their_promise, "Both standbys are stranded under writes"),
    scenario!(
        stranded::a_primary_with_only_stranded_standbys_is_replaced,
        "An unfinished election strands all standbys"
    ),
    scenario!(
        cascade::a_standby_that_missed_a_handover_follows_the_primary,
        "A standby streams from another one"
    ),
    scenario!(volumes::volumes_grow_online, "Volumes are expanded"),
    scenario!(volumes::a_full_volume_causes_a_failover, "A volume is full"),
    scenario!(volumes::a_lost_volume_is_restored_from_a_backup, "A volume is lost"),
    scenario!(volumes::the_status_names_the_remedy, "A person gives an instance a new volume"),
    scenario!(volumes::a_lost_instance_is_recreated, "An instance cannot be repaired"),
    scenario!(
        volumes::volumes_grow_while_a_pool_shrinks,
        "One update expands volumes and removes two instances"
    ),
    scenario!(rollout::a_missing_image_disrupts_only_one_instance, "An image that does not exist"),
    scenario!(rollout::a_new_image_is_rolled_out, "A new image"),
    scenario!(rollout::new_resources_are_rolled_out, "New resources, and a restart"),
    scenario!(forced::a_rollout_without_a_primary_is_forced, "New resources for a shard without a primary"),
    scenario!(
        restore::a_database_is_restored_to_a_point_in_time,
        "A point in time is restored into another database"
    ),
    scenario!(further_databases::many_databases_share_two_instances, "21 databases on two instances"),
    scenario!(administration::a_dropped_database_gets_its_consensus_back, "A superuser drops the database"),
    scenario!(restore::a_damaged_backup_is_found, "Drills find damaged backups"),
    scenario!(restore::every_target_is_restored, "Every kind of restore target"),
    scenario!(
        restore::every_repository_is_restored,
        "Restores from a volume, a bucket and unusable repositories"
    ),
    scenario!(privileges::shadowed_names_are_restored_safely, "A database with shadowed names is restored"),
    soak!(copies::a_slow_copy_resumes, "A backup and the first copy of an instance are slow"),
    soak!(recovery::every_offered_time_is_restored, "Offered times are restored after faults of the archive"),
    scenario!(
        repository::an_interrupted_first_backup_is_repeated,
        "The first backup of a shard is interrupted"
    ),
    scenario!(causes::a_tablespace_is_refused_or_named, "A superuser creates a tablespace"),
    scenario!(causes::a_kill_for_memory_is_named, "A query exceeds the memory limit"),
    scenario!(collations::no_instance_serves_another_order_of_text, "A tag moves to another C library"),
    scenario!(damage::damaged_files_are_found_and_replaced, "Files of the repository are overwritten"),
    scenario!(repository::a_deleted_backup_is_replaced, "The backups are deleted, but still listed"),
    scenario!(repository::a_lost_repository_is_started_again, "The repository is emptied"),
    scenario!(
        repository::a_cluster_is_created_again_without_its_repository,
        "Only data volumes are retained"
    ),
    scenario!(
        server_rollout::the_archive_outlasts_changes_of_its_server,
        "The server of the backups in a drain and in rollouts"
    ),
    scenario!(
        server_rollout::a_new_instance_copies_with_another_pgbackrest,
        "A pool grows together with a new pgBackRest"
    ),
    scenario!(repository::backups_move_to_a_bucket, "Backups move from a volume to a bucket"),
    scenario!(disasters::the_same_manifest_finds_its_backups, "A namespace is lost twice"),
    scenario!(disasters::volumes_are_enough, "A cluster is created again on its volumes"),
    scenario!(snapshots::old_volumes_wait_or_catch_up, "Volumes come back from snapshots"),
    scenario!(comebacks::a_released_volume_is_awaited, "The backup volume is released"),
    scenario!(full_node::backups_are_awaited_drilled_and_found, "The instances fill their node"),
    scenario!(comebacks::a_gap_has_a_way_out, "The archive of a lost cluster has gaps"),
    scenario!(comebacks::the_volume_of_a_recovery_grows, "A recovery fills its volume"),
    scenario!(comebacks::another_restore_gets_no_earlier_result, "A restore is repeated under one name"),
    scenario!(takeover::a_takeover_loses_no_write, "A bucket is taken over under writes"),
    scenario!(
        takeover::a_locked_bucket_is_taken_over,
        "A bucket with object lock is taken over, and recovered"
    ),
    scenario!(takeover::an_unfinished_takeover_is_taken_back, "A takeover is taken back"),
    scenario!(copies::a_slow_restore_shows_its_progress, "The Job of a restore is slow"),
    scenario!(copies::copies_are_compared, "The speed of copies, and that of plain pgBackRest"),
    scenario!(
        corrections::a_cluster_without_data_is_corrected,
        "Immutable fields change before there is data"
    ),
    scenario!(new_bucket::an_unusable_bucket_is_reported, "A new database cannot use its bucket"),
    scenario!(
        external::the_full_form_runs_on_external_topologies,
        "Table groups, external etcd, and a user's own password"
    ),
    scenario!(
        proposal::the_proposals_manifest_comes_online,
        "The manifest of the proposal, and a minor update of PostgreSQL"
    ),
    scenario!(proposal::postgresql_15_of_an_official_image_runs, "The official image of PostgreSQL 15"),
    scenario!(proposal::postgresql_17_of_an_official_image_runs, "The official image of PostgreSQL 17"),
    scenario!(proposal::postgresql_18_of_an_official_image_runs, "The official image of PostgreSQL 18"),
    scenario!(proposal::an_image_of_cloudnativepg_runs, "An image with user 26, compression and key names"),
    scenario!(imports::a_dump_is_imported, "A dump of a plain PostgreSQL is imported"),
    scenario!(
        imports::a_plain_postgresql_moves_under_pgbench,
        "A plain PostgreSQL is followed until the cutover"
    ),
    scenario!(imports::an_abandoned_import_leaves_no_slot, "An import is given up"),
    scenario!(imports::postgresql_15_is_upgraded_to_17, "A database is upgraded from PostgreSQL 15 to 17"),
    scenario!(parameters::parameters_reach_every_instance, "Parameters of PostgreSQL change"),
    scenario!(sizing::automatic_sizing_is_measured, "pgbench with and without automatic sizing"),
    soak!(bringup::clusters_come_up_without_help, "Clusters are created one after another"),
    scenario!(
        neighbors::each_client_reaches_only_its_database,
        "Two databases fail over under open sessions"
    ),
    scenario!(
        neighbors::an_upgrade_separates_shared_gateways,
        "Two stored databases get gateways of their own"
    )
    .on(NodeOptions::default),
    scenario!(
        rollout::an_exporter_that_never_ran_is_replaced,
        "An exporter whose image never existed is replaced"
    ),
    scenario!(
        replicas::replicas_are_replaced_and_killed,
        "The operator's replicas are replaced, and killed, while users change clusters"
    ),
    scenario!(tags::a_new_tag_restarts_nothing, "The operator gets a new tag, and the former one is deleted")
        .on(NodeOptions::default),
    scenario!(upgrade::a_cluster_gets_todays_pods, "The operator is upgraded under writes")
        .on(NodeOptions::default),
    scenario!(upgrade::a_closed_window_restarts_nothing, "An upgrade waits for its window")
        .on(NodeOptions::default),
    scenario!(upgrade::retained_volumes_open, "The volumes of an earlier release are opened")
        .on(NodeOptions::default),
    scenario!(shards::two_shards_serve, "A database has two shards"),
    scenario!(shards::the_proposals_shards_serve, "The sharded manifest of the proposal"),
    scenario!(
        shards::each_shard_is_restored_from_a_volume,
        "Shards fail over, and are restored from volumes"
    ),
    scenario!(
        shards::each_shard_is_restored_from_a_bucket,
        "Shards fail over, and are restored from a bucket"
    ),
    scenario!(shards::all_shards_come_back_or_none, "Two shards lose all but their backup volumes"),
    scenario!(
        growth::volumes_grow_before_they_fill,
        "Volumes grow by themselves, and fill up at their limit"
    ),
    scenario!(rehearsal::only_a_sound_image_is_rolled_out, "New images are rehearsed"),
    scenario!(single::one_instance_restarts_and_becomes_three, "A database has one instance"),
    soak!(slots::a_consumer_follows_the_primary, "A logical slot follows the primary"),
    soak!(handover::two_voters_are_rolled_out, "A shard has two voters"),
    soak!(readers::a_reader_follows_each_primary, "A shard with a reader fails over"),
    soak!(speed::the_speed_is_measured, "The speed of a small cluster"),
    soak!(speed::copies_are_timed, "The time of a backup and of a restore"),
    soak!(parameters::reloads_and_rollouts_are_compared, "The time until a value is in effect"),
    scenario!(cell_etcd::a_cell_runs_on_its_own_etcd, "A cell has a managed etcd"),
    scenario!(internal_tls::a_plain_cluster_gets_tls, "A cluster gets TLS between its components"),
    scenario!(internal_tls::a_single_instance_gets_tls, "One instance gets TLS between its components"),
    scenario!(network_policies::other_namespaces_reach_only_gateways, "Pods of other namespaces connect"),
    scenario!(observability::components_serve_metrics, "Metrics of all components are read"),
    scenario!(etcd::a_member_that_lost_its_volume_is_replaced, "An etcd member loses its volume"),
    scenario!(etcd::members_are_added_and_removed, "The number of etcd members changes"),
    scenario!(online::the_status_was_always_correct, "Errors of the status"),
    scenario!(
        repository::backups_move_to_a_server_and_another_class,
        "A stored cluster gets a server for its backups"
    )
    .on(NodeOptions::default),
    scenario!(disasters::another_control_plane_takes_over, "Another Kubernetes cluster gets the bucket")
        .on(NodeOptions::default),
    scenario!(certificates::a_pair_outlives_its_certificate, "The certificate of two instances expires")
        .on(NodeOptions::default),
    scenario!(clients::pgbouncer_pools_as_its_page_says, "Clients connect through PgBouncer")
        .on(clients::with_pgbouncer),
    scenario!(
        renewal::postgresql_presents_the_certificate_of_its_database,
        "A database has its own certificate"
    )
    .on(nodes::workers),
    soak!(idle_cost::idle_clusters_are_compared, "The start and the CPU time of idle clusters")
        .on(nodes::workers),
    scenario!(
        versions::an_application_outlives_its_data,
        "A restore, its undoing, an upgrade and a hibernation"
    )
    .on(versions::workers),
    scenario!(versions::staging_is_refreshed_by_one_line, "Staging is refreshed through a bucket")
        .on(versions::one_node),
    scenario!(versions::gateways_follow_a_restore_and_a_hibernation, "A restore behind gateways")
        .on(versions::one_node),
    soak!(versions::the_pause_of_an_upgrade_is_measured, "The pause of an upgrade").on(versions::one_node),
    scenario!(tutorial::the_tutorial_leads_to_a_cluster_that_can_be_rebuilt, "The tutorial")
        .on(versions::one_node),
    scenario!(tutorial::the_tasks_work_as_their_pages_say, "A refresh, an upgrade and a hibernation")
        .on(versions::one_node),
    scenario!(nodes::the_node_of_the_primary_dies, "A node dies, and all are drained").on(nodes::workers),
    scenario!(nodes::a_dead_node_is_named, "The status names a dead node").on(nodes::workers),
    scenario!(nodes::a_primary_without_its_network_closes, "The primary's node is cut off, and freezes")
        .on(nodes::workers),
    scenario!(nodes::the_pause_is_measured, "The pause after a node's death").on(nodes::workers),
    soak!(nodes::three_cells_survive_each_fault, "Nodes fail under the manifest for production")
        .on(nodes::workers),
    soak!(nodes::one_cell_survives_each_fault, "Nodes fail under a cluster with one cell").on(nodes::workers),
    scenario!(nodes::each_node_dies_in_turn, "Each member of etcd loses its node").on(nodes::workers),
    scenario!(nodes::a_cell_with_most_voters_stops_writes, "A cell fails about which admission warns")
        .on(nodes::workers),
    scenario!(
        nodes::the_only_orchestrator_dies_with_the_primary,
        "The only orchestrator dies with the primary"
    )
    .on(nodes::workers),
    scenario!(nodes::the_quick_start_survives_each_node, "Each node of the quick start dies, and is drained")
        .on(nodes::workers),
    scenario!(nodes::a_database_grows_with_its_team, "One instance grows by small edits")
        .on(nodes::network_volumes),
    scenario!(nodes::drained_instances_spread_again, "All nodes with network volumes are drained")
        .on(nodes::network_volumes),
    scenario!(nodes::the_node_of_the_backups_is_lost, "The node with the backup volume never returns")
        .on(nodes::local_volumes),
    scenario!(nodes::a_stopped_machine_has_lost_nothing, "A node is tainted, deleted, and back")
        .on(nodes::local_volumes),
    scenario!(nodes::a_node_that_stays_away_is_replaced, "A node returns after its volumes were replaced")
        .on(nodes::local_volumes),
    scenario!(nodes::claims_go_with_their_node, "A storage driver deletes the claims of a node")
        .on(nodes::local_volumes),
    scenario!(nodes::one_instance_waits_for_room, "One instance grows at a quota").on(nodes::network_volumes),
    scenario!(nodes::a_lost_node_waits_for_the_plugin, "A node is lost without replaceLostInstances")
        .on(nodes::local_volumes),
    soak!(nodes::local_volumes_outlive_all_nodes, "Nodes with local volumes come and go")
        .on(nodes::local_volumes),
    soak!(nodes::network_volumes_outlive_all_nodes, "Nodes with network volumes come and go")
        .on(nodes::network_volumes),
    scenario!(nodes::instances_on_one_node_depend_on_it, "The node of all instances is drained and dies")
        .on(nodes::workers),
    scenario!(nodes::assigned_user_ids_work, "The platform assigns the user ids").on(nodes::workers),
];
