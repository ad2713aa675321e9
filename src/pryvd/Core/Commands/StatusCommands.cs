using System.Globalization;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;

namespace Pryvd.Commands;

/// <summary>
/// Records the instance statuses that nodes report. Also records the grace period that delays failover while a node's daemon is
/// stopped on purpose.
/// </summary>
internal static class StatusCommands
{
    /// <summary>
    /// Records the instance statuses that nodes report. A status is rejected if it is out of date or the instance is on another
    /// node. The reply lists the indexes of the rejected statuses.
    /// </summary>
    public static CommandReply Apply(StateTransaction transaction, RecordStatuses command)
    {
        var count = command.Nodes.Sum(node => (long)node.Statuses.Count);
        if (count is 0 or > Limits.StatusesInCommand)
        {
            return Reply.Invalid($"a command must record from 1 to {Limits.StatusesInCommand} statuses, not {count}");
        }

        var reply = Reply.Ok();
        var position = 0;
        foreach (
            var (node, record) in command.Nodes.SelectMany(report =>
                report.Statuses.Select(record => (new NodeId(report.NodeId), record))
            )
        )
        {
            if (Record(transaction, node, record) is { } rejection)
            {
                reply.Refused.Add(new Refusal { Position = position, Reason = rejection });
            }

            position++;
        }

        return reply;
    }

    public static CommandReply Apply(StateTransaction transaction, SetGrace command)
    {
        if (transaction.FindActive(command.NodeId, out var node) is { } rejection)
        {
            return rejection;
        }

        if (command.GraceMs is < 0 or > Limits.MaxGraceMs)
        {
            return Reply.Invalid($"a grace of {command.GraceMs} ms is invalid; expected 0 to {Limits.MaxGraceMs} ms");
        }

        var before = transaction.State.Running.Graces.GetValueOrDefault(node.Id);
        if (before == command.GraceMs)
        {
            return Reply.Ok();
        }

        if (command.GraceMs == 0)
        {
            transaction.RemoveGrace(node.Id);
        }
        else
        {
            transaction.Put(Tables.Graces, KeyValuePair.Create(node.Id, command.GraceMs));
        }

        transaction.Emit("node.grace", NodeTransactionExtensions.Subject(node.Name), Text(before), Text(command.GraceMs));
        return Reply.Ok();
    }

    private static string? Record(StateTransaction transaction, NodeId node, StatusRecord record)
    {
        var instance = InstanceId.FromNumber(record.Component, record.Ordinal);
        if (
            transaction.State.Running.Assignments.Find(instance) is not { } assignment
            || assignment.Node != node
            || assignment.Generation != record.Generation
        )
        {
            return $"{Clip.To(record.Component, Names.MaxName)}/{instance.Suffix} is not assigned to that node in generation {record.Generation}";
        }

        if (!ComponentEnumNames.TryParse<InstanceState>(record.State, out var state))
        {
            return $"'{Clip.To(record.State, 32)}' is not a valid instance state; expected one of {string.Join(", ", ComponentEnumNames.All<InstanceState>())}";
        }

        if (record.HomeMade && !assignment.HomeMade)
        {
            transaction.Change(assignment, assignment with { HomeMade = true }, "instance.home_made");
        }

        if (assignment.HomeFrom > 0 && state == InstanceState.Healthy)
        {
            // The instance is healthy again, so clear the flag that says that its data is outdated.
            transaction.Put(transaction.State.Running.Assignments.Find(instance)! with { HomeFrom = 0 });
        }

        if (record.DoneTasks != assignment.DoneTasks)
        {
            transaction.Put(transaction.State.Running.Assignments.Find(instance)! with { DoneTasks = record.DoneTasks });
        }

        if (record.KnownPorts.Length > 0)
        {
            var known = new KnownPorts(record.KnownPorts);
            transaction.Put(transaction.State.Running.Assignments.Find(instance)! with { KnownPorts = known });
        }

        if (record.RestorePoint is { } point)
        {
            DataRollbackTransactions.RecordPoint(transaction, instance, point);
        }

        RecordPassedTrial(transaction, instance);
        Put(transaction, assignment, record, state);
        foreach (var ended in record.EndedRuns)
        {
            PartRuns.End(transaction, instance, ended);
        }

        RecordRelease(transaction, instance);
        RecordFirstRun(transaction, assignment);
        return null;
    }

    /// <summary>
    /// Lifts the deadline of an instance that has been healthy with the new version, before a new status replaces that evidence.
    /// </summary>
    private static void RecordPassedTrial(StateTransaction transaction, InstanceId instance)
    {
        var running = transaction.State.Running;
        var (assignment, component) = (running.Assignments.Find(instance)!, running.Components[instance.Component]);
        var policy = component.Spec.EffectiveUpdatePolicy;
        if (
            transaction.State.Cluster!.ClusterVersion >= FeatureVersions.OverlappingOperations
            && component.Update.IsTrial
            && assignment is { VersionAssignedMs: > 0, Rollback.BlocksStart: false }
            && assignment.RunVersion == component.RunVersion
            && running.StatusOf(assignment) is { State: InstanceState.Healthy } status
            && status.SpecVersion == assignment.RunVersion
            && transaction.TimeMs - status.SinceMs >= Math.Min(policy.HealthyForMs, policy.DeadlineMs)
        )
        {
            transaction.Put(assignment with { VersionAssignedMs = 0 });
        }
    }

    /// <summary>Records that the release steps of a first version have succeeded. For later versions, the update does that.</summary>
    private static void RecordFirstRun(StateTransaction transaction, Assignment assignment)
    {
        var running = transaction.State.Running;
        if (
            transaction.State.Cluster!.ClusterVersion >= FeatureVersions.FirstRunRecord
            && ReleaseSteps.AreIn(assignment.Spec)
            && !RunOnce.AppliesTo(assignment.Spec)
            && running.Components[assignment.Instance.Component] is { Update.Stage: UpdateStage.None } component
            && assignment.SpecVersion == component.Version
            && running.IsHealthyAndCurrent(assignment)
            && !ReleaseSteps.HaveSucceeded(running, assignment)
        )
        {
            transaction.SetOutcome(component, VersionOutcome.Ran, "");
        }
    }

    /// <summary>
    /// Marks the 'release' hook (for example a database migration) as completed once an instance is healthy on the new component
    /// version. No instance runs the hook again for that version.
    /// </summary>
    private static void RecordRelease(StateTransaction transaction, InstanceId instance)
    {
        if (
            transaction.State.Running.Assignments.Find(instance) is { Release: > 0 } assignment
            && transaction.State.Running.IsHealthyAndCurrent(assignment)
        )
        {
            transaction.Change(assignment, assignment with { Release = 0 }, "instance.released");

            // Update the component only if its 'release' hook is still pending. After a rollback, this write could otherwise make
            // the restored version's hook pending again.
            if (transaction.State.Running.Components[instance.Component] is { IsReleasePending: true } component)
            {
                transaction.Put(component with { Released = assignment.RunVersion, Changed = transaction.Index });
            }
        }
    }

    private static void Put(StateTransaction transaction, Assignment assignment, StatusRecord record, InstanceState state)
    {
        var old = transaction.State.Running.StatusOf(assignment);
        var status = new InstanceStatus(
            assignment.Instance,
            assignment.Node,
            assignment.Generation,
            record.SpecVersion,
            record.Restart,
            state,
            Clip.To(record.Detail, Limits.ReasonCharacters),
            old is not null && IsSameRun(transaction, old, record, state) ? old.SinceMs : transaction.TimeMs,
            transaction.Index
        )
        {
            ReportedNote = ComponentEnumNames.TryParse<StatusReason>(record.Note, out var reason) ? reason : StatusReason.None,
            Served = ServedPorts.Parse(record.Served),
            FailedParts = record.FailedParts,
        };
        if (old is not null && status with { Changed = old.Changed } == old)
        {
            return;
        }

        transaction.Put(Tables.InstanceStatuses, status);
        if (ScheduledRuns.IsRoutine(transaction, assignment, state))
        {
            return;
        }

        transaction.Emit(
            "instance.status",
            InstanceTransactionExtensions.Subject(status.Instance),
            old is null ? "" : InstanceStatusRow.Show(old),
            InstanceStatusRow.Show(status)
        );
    }

    /// <summary>
    /// Whether the instance's "since" timestamp is kept. It is reset by a new state, a new version, a restart or the end of a
    /// 'release' hook.
    /// </summary>
    private static bool IsSameRun(StateTransaction transaction, InstanceStatus old, StatusRecord record, InstanceState state) =>
        old.State == state
        && (old.ReportedNote != StatusReason.Releasing || record.Note == old.ReportedNote.Word())
        && (
            transaction.State.Cluster!.ClusterVersion < FeatureVersions.StatusPerRun
            || (old.SpecVersion, old.Restart) == (record.SpecVersion, record.Restart)
        );

    private static string Text(long value) => value == 0 ? "" : value.ToString(CultureInfo.InvariantCulture);
}
