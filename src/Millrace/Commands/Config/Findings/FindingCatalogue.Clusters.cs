namespace Millrace.Commands.Config.Findings;

// The findings of copies of clusters, standbys and mirrors.
internal static partial class FindingCatalogue
{
    private static FindingSection Links => new(
        "Copies of clusters",
        "These findings arise in a pipeline that [copies a cluster](../operate/move-cluster.md). A problem of one "
        + "topic stops only that topic, whose copy keeps its records. If groups, settings or ACLs do not follow, a "
        + "cutover needs `--accept` for the finding.",
        [
            new(["topic_missing"], "A name selects no topic that the source shows to the login.",
                "Check the name and the login's rights. Names that begin with `__` or `millrace-` are never copied."),
            new(["target_unconfirmed"],
                "The target does not show its id without a login, so it is taken for this server's cluster.",
                "None is needed if it is this cluster."),
            new(["topic_exists"], "This cluster has another topic of the same name.",
                "Delete that topic, or keep it with `--exclude`."),
            new(["topic_refused"], "This cluster cannot create a topic's copy.",
                "Remove the cause, or exclude the topic."),
            new(["topic_stalled"], "A partition has failed for 15 seconds, for the reason given.",
                "Remove the cause. The partition continues by itself."),
            new(["copy_widened"], "A copy has more partitions than its source.",
                "Copy the topic again with the printed commands."),
            new(["copy_left_out"], "A topic is no longer copied, and still refuses producers.",
                "Let it take producers with the printed command, or delete it."),
            new(["source_deleted"], "The source has deleted a topic, or no longer shows it to the login.",
                "Delete the copy too, or keep it with the printed command."),
            new(["source_recreated"], "The source has deleted a topic and created it again.",
                "Copy the topic again with the printed commands, or keep the copy."),
            new(["source_truncated"],
                "The source has lost or replaced a record that the copy has, as after an unclean election or a "
                + "restore.",
                "Copy the topic again with the printed commands, or keep the copy."),
            new(["records_expired"], "The source has deleted records before they were copied.",
                "Copy the topic again with the printed commands, or keep the copy."),
            new(["tombstones_expired"],
                "The source has compacted a topic while the copy was behind for longer than `delete.retention.ms`, so "
                + "the copy may have deleted keys.",
                "Copy the topic again with the printed commands, or keep the copy."),
            new(["batch_unreadable"], "A batch in the source is damaged, or has a format of Kafka before 0.11.",
                "Follow the printed commands."),
            new(["written_after_cutover"],
                "A producer still writes a topic in the source, and this cluster lacks those records.",
                "Move the producer. If nothing has written the topic here, undo the cutover and repeat it. Otherwise "
                + "produce the records here yourself."),
            new(["left_in_source"],
                "After a failover or a standby's cutover, the source has records that this cluster lacks.",
                "Move any producer that has stayed there, and produce those records here if you need them."),
            new(["cutover_open", "source_stopped"],
                "A cutover or a failover is under way, or was interrupted. It has closed topics, or has stopped the "
                + "source's connectors.",
                "If it was interrupted, run it again or undo it."),
            new(["setting_not_moved"], "A topic's setting is not copied.",
                "None is needed if this cluster's default will do. Otherwise run `millrace topic alter`."),
            new(["setting_refused"], "A copy cannot have a setting of its source.",
                "Change that setting in the source."),
            new(["settings_unknown"],
                "The source does not show a topic's settings, so its copy has this cluster's defaults.",
                "Give the login DescribeConfigs on that topic in the source."),
            new(
                [
                    "groups_not_followed",
                    "settings_not_followed",
                    "rules_not_followed",
                    "deletions_not_followed",
                    "points_not_followed",
                ],
                "A request has failed, so the copy does not follow the source's groups, settings, ACLs and quotas, "
                + "deletions or points.",
                "Give the login the right, or leave out what it may not read with `--groups` or `--exclude`."),
            new(["group_not_moved"], "A group does not get its position from the source.",
                "Stop its members here until the pipeline has caught up. Move the topics of one group together."),
            new(["group_setting_differs"], "A group does not get a setting of the source.",
                "Change the setting in one of the two clusters."),
            new(["group_only_here", "quota_only_here"],
                "The source lacks a group's positions or a quota, and may have deleted them. The cutover and the "
                + "failover repeat these hints.",
                "Delete the group or the quota, unless it is this cluster's own."),
            new(["quota_differs"], "A quota keeps its value here, and the source has another.",
                "Change one of the two with `millrace quota`, if they should be equal."),
            new(["not_readable"],
                "The source's ACLs, quotas or groups' settings are not copied, because the login may not read them.",
                "Give the login the named right on the cluster, or create them here yourself."),
            new(["passwords_not_moved"], "Passwords cannot be copied, and users of the source have none here.",
                "Set their passwords with `millrace user set`."),
            new(["acls_apply_to_all"],
                "ACLs of the source will also apply to this cluster's own topics, groups and connectors.",
                "If they should not, first narrow them in the source."),
            new(["acls_not_enforced"],
                "The source has ACLs, but this cluster has no authorizer, so every client may read the copies.",
                "[Secure this cluster](../security/setup.md)."),
        ]);

    private static FindingSection Standbys => new(
        "Standbys",
        "A [standby](../operate/standby.md) can have these findings, beside those of any copy of a cluster.",
        [
            new(["no_standby"],
                "The copy has only some topics or groups, or its login may not pause the source's commits. It lacks "
                + "the source's connectors and views, and a failover can tear transactions.",
                "Copy all topics and groups as a super user."),
            new(["standby_behind"],
                "There has been no new point for 15 s, as when a partition has no leader or its copy does not "
                + "advance. A failover would lose the latest transactions.",
                "Remove the cause. The login must be a super user in the source."),
            new(["standby_incomplete"],
                "`--exclude` leaves out a topic that the source's connectors or views need, or the source is itself a "
                + "standby.",
                "Include the topic, or make this site a standby of the first site."),
            new(["standby_lacks_key"], "A connector's secrets need a key that this site does not have.",
                "Add the key to the file in `encryption.master.key.file`, and restart the nodes."),
            new(["standby_name_taken"], "This site has its own connector or SQL object with a name of the source's.",
                "Delete one of the two, and create it with another name."),
            new(["source_replaced"], "Another standby has taken over from the source.",
                "Delete the pipeline, and replicate from that site with `--adopt`."),
            new(["acls_differ"],
                "Only the standby has an ACL, as when the source has revoked it while the standby was down.",
                "Delete the ACL here, or create it in the source."),
            new(["former_site_silent"], "After a takeover, the former site does not respond.",
                "Keep the pipeline until that site has returned, or is gone for good."),
            new(["records_diverged"], "The former site has records that the other site never got.",
                "Give `--adopt` to remove them. Each node saves them in its data directory's folder `discarded`."),
            new(["topics_left", "connectors_left"],
                "The former site has topics or connectors that the other site never got.",
                "Produce the records or create the connectors in the other site if you need them, and delete them "
                + "here."),
        ]);

    private static FindingSection Mirrors => new(
        "Mirrors",
        "These findings arise in the [mirror connector](../sinks/mirror.md).",
        [
            new(["topic_not_mirrored"],
                "The target refuses to create a topic's copy. Or the topic was created again, and its copy has "
                + "records.",
                "Create the copy, or change the settings or rights. Delete the copy of a recreated topic. The mirror "
                + "tries again within 30 s."),
            new(["copy_has_other_writers"],
                "The mirror has written after another producer. That is a wrong result in a compacted topic, and "
                + "otherwise a hint.",
                "Let that producer write to the source. Stop the connector, delete the copy, and resume the "
                + "connector."),
            new(["settings_not_copied"],
                "A hint: `config.properties.exclude` leaves out a topic's own setting other than tiering, or the "
                + "brokers' `message.timestamp.type`.",
                "Run the printed `topic alter` when the topic moves."),
            new(["timestamps_differ"],
                "Another producer writes to a copy that lacks the source's `message.timestamp.type`.",
                "Run the printed `topic alter`."),
            new(["group_skips_records"],
                "The copies of records that a group has yet to read have expired, although the source has them.",
                "Let the group read those records in the source."),
            new(["group_repeats_records"],
                "A group's offset stays before another producer's records, so the group reads the later copies again.",
                "Move the group if it tolerates repeated records."),
            new(["group_offsets_wait"], "A group has members in the target, and still reads a topic in the source.",
                "Stop those members for one interval, before they read that topic."),
            new(["group_not_moved"], "A cluster refuses a request about a group.",
                "Grant the right, or add the group to `groups.exclude`."),
        ]);
}
