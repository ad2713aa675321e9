using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Projects;
using Pryvd.Model.Rows;
using Component = Pryvd.Model.Components.Component;

namespace Pryvd.Commands;

/// <summary>
/// Applies operators' changes to components. These commands do not change instances directly. The leader's planner rolls out a
/// new spec, a stop or a deletion one instance at a time.
/// </summary>
internal static class ComponentCommands
{
    /// <param name="isForJob">
    /// True if the changed component is a clone, and the change comes from the job that manages the clone.
    /// </param>
    public static CommandReply Apply(StateTransaction transaction, PutComponent command, bool isForJob = false)
    {
        if (command.Writes.Count is 0 or > Limits.WritesInCommand || HasRepeatedName(command))
        {
            return Reply.Invalid(
                $"a command must contain from 1 to {Limits.WritesInCommand} components, each once, not {command.Writes.Count}"
            );
        }

        var before = transaction.State;
        var versions = new List<long>(command.Writes.Count);
        foreach (var write in command.Writes)
        {
            if (Put(transaction, write, isForJob, out var version) is { } rejection)
            {
                return rejection;
            }

            versions.Add(version);
        }

        // The memory limit must not keep a backup from being tested. Other clones are checked when they are requested.
        foreach (var space in command.Writes.Select(write => NamespaceName.OfComponent(write.Name)).Distinct())
        {
            if (!isForJob && NamespaceMemory.FindExcess(before, transaction.State, space) is { } excess)
            {
                return Reply.Conflict(excess);
            }
        }

        UpdateBatches.AfterPut(transaction, before.Running, command);
        return ProjectVariables.Apply(transaction, command)
            ?? PartStops.Apply(transaction, command.ChangeParts)
            ?? CheckClusterLimits(transaction)
            ?? Reply.Ok(versions);
    }

    public static CommandReply Apply(StateTransaction transaction, ChangeComponent command)
    {
        if (Find(transaction, command.Name, out var component) is { } rejection)
        {
            return rejection;
        }

        if (component.Deleting)
        {
            return Reply.Conflict($"component {component.Name} is being deleted and can no longer be changed");
        }

        if (command.HasStopped && component.Spec.Owner.Length > 0)
        {
            return Reply.Conflict(DerivedComponents.BelongsToOwner(component.Spec));
        }

        if (command.Parts is not null)
        {
            return PartStops.Apply(transaction, command.Parts) ?? Reply.Ok([component.Version]);
        }

        if (command.RunPart is { } part)
        {
            return PartRuns.Start(transaction, component.Name, part);
        }

        DerivedComponents.Change(transaction, command);
        return Change(transaction, component, command);
    }

    public static CommandReply Change(StateTransaction transaction, Component component, ChangeComponent command)
    {
        if (command.HasStopped && command.Stopped != component.Stopped)
        {
            if (command.Stopped && transaction.State.Cluster!.ClusterVersion >= FeatureVersions.RunRecordedAtStop)
            {
                // Record that this component version has run. If the component is updated while it is stopped, the update can
                // then be rolled back to this version.
                transaction.MarkAsRun(component);
            }

            component = Change(
                transaction,
                component,
                component with
                {
                    Stopped = command.Stopped,
                },
                command.Stopped ? "component.stopped" : "component.started"
            );
            if (!command.Stopped)
            {
                ScheduledRuns.Resume(transaction, component);
            }
        }

        return UpdateSteps.Apply(transaction, component, command)
            ?? Restart(transaction, component, command)
            ?? Reply.Ok([component.Version]);
    }

    public static CommandReply Apply(StateTransaction transaction, DeleteComponent command)
    {
        if (Find(transaction, command.Name, out var component) is { } rejection)
        {
            return Deletions.Purge(transaction, command) ?? rejection;
        }

        if (command.KeepsCopies)
        {
            return Reply.Conflict($"the deletion of {component.Name} must finish before its data can be set aside");
        }

        if (command.HasIfVersion && command.IfVersion != component.Version)
        {
            return WrongVersion(component.Name, component.Version, command.IfVersion);
        }

        if (component.Spec.Owner.Length > 0)
        {
            return Reply.Conflict(DerivedComponents.BelongsToOwner(component.Spec));
        }

        DerivedComponents.Delete(transaction, component.Name, except: []);
        Delete(transaction, component, Deletions.DataPolicyOf(command));
        return Reply.Ok([component.Version]);
    }

    public static void Delete(StateTransaction transaction, Component component, DataRetention data)
    {
        if (!component.Deleting || (data != DataRetention.Stays && data != component.DataRetention))
        {
            component = Change(
                transaction,
                component,
                component with
                {
                    Deleting = true,
                    DataRetention = data,
                },
                "component.deleting"
            );
        }

        Deletions.RemoveIfEmpty(transaction, component);
    }

    /// <summary>Returns why a valid spec cannot be stored in this cluster, or null.</summary>
    public static string? FindObstacle(ClusterState state, ComponentSpec spec) =>
        NamespaceRules.FindObstacle(state, ToConfine(state, spec)) ?? DerivedComponents.FindObstacle(state, spec);

    /// <summary>Returns the part of a spec that a namespace must be able to confine.</summary>
    internal static ComponentSpec ToConfine(ClusterState state, ComponentSpec spec) =>
        state.Cluster is { ClusterVersion: >= FeatureVersions.TimeZoneMounts } ? Confinement.WithoutTimeZones(spec) : spec;

    public static string Subject(string component) => "component/" + component;

    private static bool HasRepeatedName(PutComponent command) =>
        command.Writes.DistinctBy(write => write.Name, StringComparer.Ordinal).Count() < command.Writes.Count;

    private static CommandReply? Put(StateTransaction transaction, ComponentWrite write, bool isForJob, out long version)
    {
        version = 0;
        if (Read(write, transaction.State.Cluster!.ClusterVersion, out var spec) is { } invalid)
        {
            return Reply.Invalid(invalid);
        }

        var old = transaction.State.Running.Components.GetValueOrDefault(write.Name);
        if (write.HasIfVersion && write.IfVersion != (old?.Version ?? 0))
        {
            return WrongVersion(write.Name, old?.Version ?? 0, write.IfVersion);
        }

        if (FindObstacle(transaction.State, spec) is { } obstacle)
        {
            return Reply.Conflict(obstacle);
        }

        var isRollback = write.Returns && transaction.State.Cluster!.ClusterVersion >= FeatureVersions.AutomaticRollback;
        if (old is { Deleting: true } && !isRollback)
        {
            return Reply.Conflict(
                $"component {write.Name} is being deleted; apply it again when 'pryvd component list' no longer shows it"
            );
        }

        var isUndoneDeletion = isRollback && old is null;
        if (!isForJob && !isUndoneDeletion && Clones.FindForbiddenChange(old?.Spec, spec) is { } forbidden)
        {
            return Reply.Conflict(forbidden);
        }

        if (old is not null && WouldOrphanData(transaction, old.Spec, spec))
        {
            return Reply.Conflict(
                $"component {write.Name} would lose access to its data, because "
                    + $"{(spec.Parts.Count > 0 ? "parts store their data in separate folders" : "its parts stored the data in separate folders")}. "
                    + "Apply it under another name, stop both components, and copy the data into the new component's "
                    + "folders; 'pryvd component render' names the folders"
            );
        }

        if (write.DataOfVersion > 0)
        {
            if (transaction.State.Running.Versions.Find(write.Name, write.DataOfVersion) is not { } target)
            {
                return Reply.NotFound($"version {write.DataOfVersion} of {write.Name} is not in the history");
            }

            // A data rollback always creates a new component version, so that callers can wait until every instance runs that
            // version.
            DataRollbackTransactions.RequireReturn(transaction, target, isAutomatic: false);
            version = PutNew(transaction, old, spec, write.SpecJson, isRollback: true).Version;
            return null;
        }

        var component =
            old is { Deleting: false } && old.SpecJson == write.SpecJson
                ? old
                : PutNew(transaction, old, spec, write.SpecJson, write.Returns);
        if (write.Returns && old is { Deleting: false })
        {
            DataRollbackTransactions.WaiveReturn(transaction, component);
        }

        if (write.RollsBackData && component != old)
        {
            transaction.Put(transaction.State.Running.Components[write.Name] with { ForcesDataRollback = true });
        }

        if (write.Scales && component != old)
        {
            transaction.MarkAsScale(component);
        }

        if (write.Commit.Length > 0 && component != old)
        {
            transaction.SetCommit(component, write.Commit);
        }

        UpdateSteps.ForgetFailure(transaction, write.Name);
        version = component.Version;
        return null;
    }

    /// <summary>
    /// Whether the change turns a single-program component into a component with several services (parts), or the reverse. The
    /// two kinds use different paths in the instance's data folder, so the existing data would no longer be found.
    /// </summary>
    private static bool WouldOrphanData(StateTransaction transaction, ComponentSpec old, ComponentSpec spec) =>
        (old.WithAllParts().Parts.Count > 0) != (spec.WithAllParts().Parts.Count > 0)
        && old.KeepsData
        && transaction.State.Running.Assignments.ForComponent(old.Name).Any(assignment => assignment.HomeMade);

    private static string? Read(ComponentWrite write, uint clusterVersion, out ComponentSpec spec)
    {
        spec = null!;
        try
        {
            spec = SpecJson.Read(write.SpecJson);
        }
        catch (RowDamageException damage)
        {
            return $"the spec of component '{Clip.To(write.Name, Names.MaxName)}' cannot be read: {Clip.To(damage.Message, Limits.ReasonCharacters)}";
        }

        if (
            spec.Name != write.Name
            || SpecJson.Write(spec) != write.SpecJson
            || (clusterVersion < FeatureVersions.RenderedFiles && spec.Files.Count > 0)
        )
        {
            return $"the spec of component '{Clip.To(write.Name, Names.MaxName)}' belongs to component "
                + $"'{Clip.To(spec.Name, Names.MaxName)}', or is not in canonical form; apply it with this version of pryvd";
        }

        if (clusterVersion < FeatureVersions.ScheduledParts && spec is { Schedule: not null, Parts.Count: > 0 })
        {
            return $"component {spec.Name}, schedule: a component with parts runs continuously; move the scheduled work into a "
                + "separate component";
        }

        if (clusterVersion < FeatureVersions.StandbyCopies && Standbys.IsCopy(spec) && Standbys.AreSupported(spec))
        {
            return $"component {spec.Name}, home: 'standby: continuous' fails over automatically; remove 'home', or give "
                + "'standby' an interval such as 10s";
        }

        return SpecRules.Validate(spec, clusterVersion >= FeatureVersions.VariablesInSpecs) is [var first, ..]
            ? $"component {spec.Name}, {first.Path}: {first.Message}"
            : null;
    }

    /// <param name="isRollback">Whether this is a rollback to a previous version.</param>
    public static Component PutNew(
        StateTransaction transaction,
        Component? old,
        ComponentSpec spec,
        string specJson,
        bool isRollback
    )
    {
        if (SeparateParts.Split(transaction.State.Running, spec) is var split && !ReferenceEquals(split, spec))
        {
            // A rollback may restore a version from before a part's data was moved out.
            (spec, specJson) = (split, SpecJson.Write(split));
        }

        var deleted = transaction.State.Running.Deleted.GetValueOrDefault(spec.Name);
        var lastVersion = old?.Version ?? deleted?.Version ?? 0;
        var runVersion = RuntimeSpec.VersionOf(
            spec,
            lastVersion + 1,
            old,
            transaction.State.Running.Assignments,
            transaction.State.Cluster is { ClusterVersion: >= FeatureVersions.RestartOnFileChange }
        );
        if (runVersion > lastVersion)
        {
            runVersion = PreviousRun.FindRunVersion(transaction.State.Running, spec, isRollback) ?? runVersion;
        }

        var recordsCreation = transaction.State.Cluster is { ClusterVersion: >= FeatureVersions.CreationIndex };
        var item = new Component
        {
            Spec = spec,
            SpecJson = specJson,
            Version = lastVersion + 1,
            RunVersion = runVersion,
            Batch = old is not null && !isRollback && StaysInBatch(transaction.State, old, spec, runVersion) ? old.Batch : 0,
            Stopped = old?.Stopped ?? (isRollback && deleted is { Stopped: true }),
            StoppedParts = PartStops.Retain(old, spec),
            Deleting = false,
            IsForced = isRollback && old is { IsForced: true },
            ForcesDataRollback = !isRollback && old is { ForcesDataRollback: true, Update.IsTrial: true },
            RejectedImages = isRollback && old is not null ? RejectedImages.AfterRollback(old, spec) : old?.RejectedImages ?? [],
            RestartFrom = old?.RestartFrom ?? 0,
            Created = old?.Created ?? (recordsCreation ? transaction.Index.Value : 0),
            EmptyFrom = transaction.State.Running.EmptyFrom(spec.Name),
            SparedFrom = transaction.State.Running.SparedFrom(spec.Name),
            Changed = transaction.Index,
        };
        var keepsRunning = old is not null && old.RunVersion == item.RunVersion && !old.Spec.Hooks.ContainsKey(HookNames.Release);
        long released = 0;
        if (spec.Hooks.ContainsKey(HookNames.Release))
        {
            // A new clone skips the 'release' hook (for example a database migration), because the hook has already run on the
            // copied data.
            var isNewClone = old is null && spec.Cloned is not null;
            released = isRollback || keepsRunning || isNewClone ? item.RunVersion : old?.Released ?? 0;
        }

        item = item with { Released = released };
        item = item with
        {
            Update = UpdateState.Start(
                old,
                item,
                isRollback,
                transaction.State.Cluster!.ClusterVersion >= FeatureVersions.AutomaticRollback
            ),
        };
        if (isRollback && transaction.State.Cluster.ClusterVersion >= FeatureVersions.ResumingRollbacks)
        {
            // The pause was meant for the version that is taken back. It would leave the instances on that version.
            item = item with { Update = item.Update with { IsPaused = false } };
        }

        if (transaction.State.Cluster.ClusterVersion >= FeatureVersions.ApprovedVersions)
        {
            item = ApprovedVersions.Keep(transaction.State.Running, old, item);
        }

        transaction.AddVersion(old, item);
        item = Change(transaction, old, item, "component.put");
        DerivedComponents.Follow(transaction, item, isRollback);
        return item;
    }

    /// <summary>A change that begins a new trial leaves its batch, so that its failure rolls back no earlier deploy.</summary>
    private static bool StaysInBatch(ClusterState state, Component old, ComponentSpec spec, long runVersion)
    {
        var triesChecks =
            state.Cluster!.ClusterVersion >= FeatureVersions.CheckTrials && !old.Spec.Checks.SequenceEqual(spec.Checks);
        return old.Update.IsTrial || (old.RunVersion == runVersion && !triesChecks);
    }

    public static Component Change(StateTransaction transaction, Component? old, Component item, string kind)
    {
        var next = item with { Changed = transaction.Index };
        transaction.Put(next);
        transaction.Emit(kind, Subject(next.Name), old is null ? "" : ComponentRow.Show(old), ComponentRow.Show(next));
        return next;
    }

    private static CommandReply? CheckClusterLimits(StateTransaction transaction)
    {
        var components = transaction.State.Running.Components;
        var instances = components.Values.Sum(component => (long)component.Spec.Copies);
        return components.Count > Limits.Components || instances > Limits.Instances
            ? Reply.Invalid(
                $"the cluster would have {components.Count} components with {instances} instances; at most "
                    + $"{Limits.Components} and {Limits.Instances} are allowed"
            )
            : null;
    }

    private static CommandReply? Restart(StateTransaction transaction, Component component, ChangeComponent command)
    {
        if (command.Restart.Count > ComponentSpec.MaxCount)
        {
            return Reply.Invalid($"a command restarts at most {ComponentSpec.MaxCount} instances, not {command.Restart.Count}");
        }

        foreach (var instance in command.Restart.Select(number => InstanceId.FromNumber(command.Name, number)))
        {
            if (transaction.State.Running.Assignments.Find(instance) is not { } found || !CanRestart(component, found))
            {
                return Reply.Conflict(
                    $"instance {instance} is not running, so it cannot be restarted; pryvd component show {command.Name} lists the running instances"
                );
            }

            Restart(transaction, found);
        }

        if (command.RestartAll)
        {
            transaction
                .State.Running.Assignments.ForComponent(command.Name)
                .Where(item => CanRestart(component, item))
                .ToList()
                .ForEach(item => Restart(transaction, item));
        }

        if (command.RestartInTurn)
        {
            Change(transaction, component, component with { RestartFrom = transaction.Index.Value }, "component.restart");
        }

        return null;
    }

    /// <summary>
    /// Whether the instance can be restarted. Restarting an instance that waits for its next scheduled run starts it immediately.
    /// </summary>
    private static bool CanRestart(Component component, Assignment item) =>
        item.Wanted || (item.Spec.Schedule is not null && !component.Stopped && !item.Rollback.BlocksStart);

    private static void Restart(StateTransaction transaction, Assignment item)
    {
        if (item.Restart != transaction.Index.Value)
        {
            transaction.MarkAsRun(transaction.State.Running.Components[item.Instance.Component]);
            transaction.Change(
                item,
                ScheduledRuns.Started(transaction, item) with
                {
                    Restart = transaction.Index.Value,
                    RestartsChanged = false,
                },
                "instance.restart"
            );
        }
    }

    private static CommandReply? Find(StateTransaction transaction, string name, out Component component)
    {
        var found = transaction.State.Running.Components.GetValueOrDefault(name);
        component = found!;
        return found is null
            ? Reply.NotFound(
                $"there is no component '{Clip.To(name, Names.MaxName)}'; 'pryvd component list' lists the components"
            )
            : null;
    }

    public static CommandReply WrongVersion(string name, long version, long ifVersion) =>
        Reply.Conflict(
            $"component {name} has version {version}, not {ifVersion} (0 means that it does not exist); nothing was "
                + "changed. Check its current version and try again."
        );
}
