using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Artifacts;
using Pryvd.Agent.Checks;
using Pryvd.Agent.Conversion;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Exec;
using Pryvd.Agent.Files;
using Pryvd.Agent.Images;
using Pryvd.Agent.Logs;
using Pryvd.Agent.Replicas;
using Pryvd.Agent.Upgrades;
using Pryvd.Guard.Native;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Projects;
using Pryvd.Sessions;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Carries out the actions (effects) that the agent's state machine requests. Independent actions run concurrently, and each
/// result is sent back as an event.
/// </summary>
internal sealed class EffectRunner : IAsyncDisposable
{
    private const int MaxConcurrentDriverCalls = 16;
    private const int MaxConcurrentInstalls = 4;
    private static readonly TimeSpan PruneInterval = TimeSpan.FromSeconds(30);

    private readonly AgentContext _context;
    private readonly Func<AgentEvent, ValueTask> _post;
    private readonly CancellationToken _stop;
    private readonly CheckRunner _checks;
    private readonly ConfigurationWatcher _configurationWatcher;
    private readonly RemovedUserCleaner _removedUsers;
    private readonly KeptContainers _keptContainers;
    private readonly DatabaseConverter _databases;
    private readonly SemaphoreSlim _driverCalls = new(MaxConcurrentDriverCalls);
    private readonly SemaphoreSlim _versions = new(MaxConcurrentInstalls);
    private readonly SemaphoreSlim _images = new(MaxConcurrentInstalls);
    private readonly Lock _gate = new();
    private readonly Dictionary<Task, AgentEffect> _work = [];
    private readonly FolderWorkQueue _folderQueue = new();

    public EffectRunner(AgentContext context, Func<AgentEvent, ValueTask> post, CancellationToken stop)
    {
        (_context, _post, _stop) = (context, post, stop);
        _removedUsers = RemovedUserCleaner.Create(context);
        Trials = new TrialMonitor(context, stop);
        _keptContainers = new KeptContainers(context.Session.Store, context.Driver);
        _databases = new DatabaseConverter(context, post, CompleteAsync);
        _configurationWatcher = new ConfigurationWatcher(
            context.Session.Store,
            context.GetSelf,
            context.Secrets,
            context.Files,
            post
        );
        _checks = new CheckRunner(changed => post(changed), BootClock.NowMs, fails => post(fails), context.Counts);
    }

    /// <summary>This task fails when one of the agent's actions throws an unexpected exception.</summary>
    public TaskCompletionSource Fault { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public TrialMonitor Trials { get; }

    /// <summary>Keeps the instances' configuration up to date until cancelled.</summary>
    public Task ConfigureAsync() => _configurationWatcher.RunAsync(_stop);

    /// <summary>Periodically deletes what is no longer needed, until cancelled.</summary>
    public async Task PruneAsync()
    {
        while (true)
        {
            await Task.Delay(PruneInterval, _context.Session.Clock, _stop);
            await TryPruneAsync(PruneVersionsAsync, "Unused unpacked versions");
            await TryPruneAsync(_databases.PruneAsync, "The data of an earlier PostgreSQL");
            await TryPruneAsync(() => _keptContainers.DiscardOutdatedAsync(_stop), "Outdated containers");
            await TryPruneAsync(Trials.PruneAsync, "The firewall tables of finished updates");
        }
    }

    /// <summary>
    /// Starts all the actions, and writes the agent's state to disk before returning. Lease renewals do not wait for that write,
    /// because their processes are already recorded on disk.
    /// </summary>
    public void Execute(IReadOnlyList<AgentEffect> effects)
    {
        effects.OfType<AgentEffect.SetLease>().ToList().ForEach(Execute);

        // Update the list of needed versions first, so that a version that is about to be installed is not deleted as unneeded.
        effects.OfType<AgentEffect.KeepVersions>().ToList().ForEach(_context.Versions.Folders.SetNeeded);
        foreach (var effect in effects.Where(effect => effect is not AgentEffect.SetLease))
        {
            Execute(effect);
        }
    }

    /// <summary>Completes when all actions started so far have finished.</summary>
    public Task WhenDoneAsync() => WhenDoneAsync<AgentEffect>();

    private Task WhenDoneAsync<TEffect>()
    {
        lock (_gate)
        {
            return Task.WhenAll(_work.Where(item => item.Value is TEffect).Select(item => item.Key).ToList());
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _checks.DisposeAsync();
        await WhenDoneAsync();
        _driverCalls.Dispose();
        _versions.Dispose();
        _images.Dispose();
        _folderQueue.Dispose();
    }

    private async Task TryPruneAsync(Func<Task> prune, string what)
    {
        try
        {
            await Task.Run(prune, _stop);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or DriverException)
        {
            _context.Session.Context.Logger.LogWarning("{What} could not be deleted: {Reason}", what, failure.Message);
        }
    }

    private Task PruneVersionsAsync()
    {
        _context.Versions.Prune(
            (component, content) =>
                VersionRetentionPolicy.RetentionOf(_context.Session.Store.Read().State.Running, component, content)
        );
        return Task.CompletedTask;
    }

    private void Execute(AgentEffect effect)
    {
        switch (effect)
        {
            case AgentEffect.PersistMemory remember:
                _context.Memory.Write(remember.Memory);
                break;
            case AgentEffect.Fault fault:
                _context.Session.Faults.Record($"{fault.Instance}", fault.Failure);
                break;
            case AgentEffect.Log { Warning: true } log:
                _context.Session.Context.Logger.LogWarning("{Message}", log.Message);
                break;
            case AgentEffect.Log log:
                _context.Session.Context.Logger.LogInformation("{Message}", log.Message);
                break;
            case AgentEffect.Watch watch:
                Watch(watch);
                break;
            case AgentEffect.NotifyReload reload:
                RunInBackground(effect, () => NotifyReloadAsync(reload));
                break;
            case AgentEffect.Follow follow:
                RunInBackground(effect, () => FollowAsync(follow));
                break;
            case AgentEffect.ChangeRole change:
                RunInBackground(effect, async () =>
                    await _post(
                        new AgentEvent.RoleTaken(
                            change.Run.Instance,
                            change.Run.Run,
                            change.RoleKey,
                            await RoleHooks.ChangeAsync(_context.Hooks, _context.Driver, change, _stop)
                        )
                    )
                );
                break;
            case AgentEffect.Convert convert:
                RunInBackground(effect, _databases.Begin(convert, _stop));
                break;
            case AgentEffect.CancelConversion cancelled:
                _databases.Cancel(cancelled.Instance);
                break;
            case AgentEffect.Verify verify:
                RunInBackground(effect, () => VerifyAsync(verify));
                break;
            case AgentEffect.DeleteRemovedUsers deletion:
                RunInBackground(effect, async () =>
                    await _post(
                        new AgentEvent.RemovedUsersDeleted(
                            deletion.Run.Instance,
                            deletion.Run.Run,
                            await CleanDataAsync(deletion.Assignment)
                        )
                    )
                );
                break;
            case AgentEffect.Thaw thaw:
                RunInBackground(effect, () => ThawAsync(thaw));
                break;
            case AgentEffect.CountRestart restart:
                RunInBackground(effect, () =>
                {
                    if (_context.Session.Store.Read().State.Running.Assignments.Find(restart.Instance.Parent) is { } crashed)
                    {
                        _context.Crashes.Add(crashed, _context.Session.Time.Now, restart.IsLoop);
                    }

                    _context.Restarts.Count(restart.Instance, restart.Run, restart.ExitDescription);
                    return Task.CompletedTask;
                });
                break;
            case AgentEffect.ReadSockets read:
                RunInBackground(effect, () => _post(ProcessSockets.Read(read)).AsTask());
                break;
            case AgentEffect.MeasureActivity measure:
                RunInBackground(effect, async () => await _post(await Trials.MeasureAsync(measure)));
                break;
            case AgentEffect.InspectData inspect:
                RunInBackground(effect, () => Trials.InspectAsync(inspect, _post));
                break;
            case AgentEffect.TakeRestorePoint point:
                RunInBackground(effect, async () => await _post(await Trials.TakePointAsync(point)));
                break;
            case AgentEffect.Forward forward:
                _context.Network.Forwarder.Request(forward);
                break;
            case AgentEffect.Promoted promoted:
                RecordRelease(promoted.Owner);
                DeleteUnusedFiles(promoted.Owner.Instance);
                break;
            case AgentEffect.RecordTask finished:
                RunInBackground(effect, () => RecordTaskAsync(finished.Task));
                break;
            case AgentEffect.Unwatch unwatch:
                _checks.Unwatch(unwatch.Instance, unwatch.Run);
                break;
            case AgentEffect.Configure configure:
                _configurationWatcher.Watch(configure.Assignment);
                break;
            case AgentEffect.KeepVersions:
                break;
            case AgentEffect.CleanUp cleanUp:
                _configurationWatcher.Unwatch(cleanUp.Instance);
                EnqueueFolderWork(
                    effect,
                    cleanUp.Instance,
                    () => CleanUp(cleanUp),
                    $"the leftover files of {cleanUp.Instance} could not be cleaned up"
                );
                break;
            case AgentEffect.CreateFolder folder:
                RunInBackground(
                    effect,
                    _folderQueue.Enqueue($"{folder.Assignment.Instance.Parent}", () => PrepareFolderAsync(folder.Assignment))
                );
                break;
            case AgentEffect.InstallVersion version:
                RunInBackground(effect, () => InstallVersionAsync(version));
                break;
            case AgentEffect.ListRuns:
                RunInBackground(effect, () => DriverAsync(ListAsync));
                break;
            case AgentEffect.SetPromises promises:
                RunInBackground(effect, () => SetPromisesAsync(promises.Settings));
                break;
            case AgentEffect.Start start:
                RunInBackground(effect, async () =>
                {
                    await StartAsync(start);
                    await new LifecycleRunner(_context).AfterStartAsync(start, _stop);
                });
                break;
            case AgentEffect.Stop stop:
                RunInBackground(effect, () => StopAsync(stop));
                break;
            case AgentEffect.SetStop stop:
                RunInBackground(effect, () =>
                    DriverAsync(() => _context.Driver.SetStopAsync(stop.Instance, stop.Run, stop.Policy, _stop))
                );
                break;
            case AgentEffect.SetLease lease:
                RunInBackground(effect, () =>
                    CallAsync(() => _context.Driver.SetLeaseAsync(lease.Instance, lease.Run, lease.LeaseEndBootMs, _stop))
                );
                break;
            case AgentEffect.ShortenLease lease:
                RunInBackground(effect, () =>
                    CallAsync(() => _context.Driver.ShortenLeaseAsync(lease.Instance, lease.Run, lease.LeaseEndBootMs, _stop))
                );
                break;
            case AgentEffect.Forget forget:
                RunInBackground(effect, () =>
                    DriverAsync(() => _keptContainers.ForgetAsync(forget.Instance, forget.Run, _context.Self.Node, _stop))
                );
                break;
            case AgentEffect.Report report:
                RunInBackground(effect, () => ReportAsync(report));
                break;
            default:
                throw new InvalidOperationException($"there is no handler for {effect.GetType().Name}");
        }
    }

    private void RunInBackground(AgentEffect effect, Func<Task> work)
    {
        var task = Task.Run(() => GuardedAsync(effect, work));
        lock (_gate)
        {
            _work.Add(task, effect);
        }

        _ = task.ContinueWith(
            done =>
            {
                lock (_gate)
                {
                    _work.Remove(done);
                }
            },
            TaskScheduler.Default
        );
    }

    private async Task GuardedAsync(AgentEffect effect, Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // The agent is stopping, so the result is not needed. When the agent starts again, it reads the current process list
            // from the driver.
        }
        catch (Exception failure) when (FaultTracker.IsRecoverable(failure) && !_stop.IsCancellationRequested)
        {
            _context.Session.Faults.Record($"executing an action on this node ({effect.GetType().Name})", failure);
            await _post(FailureOf(effect, $"internal error in pryvd: {failure.Message}"));
        }
        catch (Exception failure)
        {
            Fault.TrySetException(failure);
        }
    }

    /// <summary>
    /// Returns the event that reports an action as failed after it threw unexpectedly. The agent's state machine expects a result
    /// for every action that it requests.
    /// </summary>
    internal static AgentEvent FailureOf(AgentEffect effect, string reason) =>
        effect switch
        {
            AgentEffect.CreateFolder folder => new AgentEvent.FolderFailed(
                folder.Assignment.Instance,
                folder.Assignment.Generation,
                reason,
                false
            ),
            AgentEffect.InstallVersion version => new AgentEvent.VersionFailed(version.Key, reason, false),
            AgentEffect.Start start => new AgentEvent.StartFailed(start.Request.Instance, start.Request.Run, reason),
            AgentEffect.Convert convert => new AgentEvent.Converted(convert.Assignment.Instance, reason),
            AgentEffect.Verify verify => new AgentEvent.Verified(verify.Run.Instance, verify.Run.Run, reason),
            AgentEffect.NotifyReload reload => new AgentEvent.ReloadNotified(
                reload.Run.Instance,
                reload.Run.Run,
                reload.Changed.ToDictionary(file => file.Path, file => reload.Configuration.ContentHashes[file.Path]),
                reason
            ),
            AgentEffect.Follow follow => new AgentEvent.RoleTaken(follow.Assignment.Instance, null, follow.RoleKey, reason),
            AgentEffect.ChangeRole change => new AgentEvent.RoleTaken(
                change.Run.Instance,
                change.Run.Run,
                change.RoleKey,
                reason
            ),
            AgentEffect.DeleteRemovedUsers deletion => new AgentEvent.RemovedUsersDeleted(
                deletion.Run.Instance,
                deletion.Run.Run,
                reason
            ),
            AgentEffect.Thaw thaw => new AgentEvent.Thawed(thaw.Run.Instance, thaw.Run.Run, reason),
            AgentEffect.ReadSockets read => ProcessSockets.Unknown(read),
            AgentEffect.MeasureActivity measure => new AgentEvent.ActivityMeasured(
                measure.Assignment.Instance,
                measure.Run.Run,
                0,
                HasWritten: true,
                IsConnected: false
            ),
            AgentEffect.InspectData inspect => new AgentEvent.DataInspected(inspect.Instance, inspect.Index, reason),
            AgentEffect.TakeRestorePoint point => new AgentEvent.RestorePointTaken(point.Instance, point.Version)
            {
                Error = reason,
            },
            AgentEffect.SetPromises => new AgentEvent.PromisesSet(null, reason),
            AgentEffect.Report report => new AgentEvent.ReportFailed(report.Message.Sequence),
            _ => new AgentEvent.DriverFailed(reason),
        };

    private void EnqueueFolderWork(AgentEffect effect, InstanceId instance, Action work, string failed) =>
        RunInBackground(effect, _folderQueue.Enqueue($"{instance.Parent}", () =>
            {
                try
                {
                    work();
                }
                catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
                {
                    _context.Session.Context.Logger.LogWarning("On this node {What}: {Reason}", failed, failure.Message);
                }

                return Task.CompletedTask;
            }));

    private async Task FollowAsync(AgentEffect.Follow follow)
    {
        await _context.Network.WaitUntilReadyAsync(_stop);
        var error = await RoleHooks.FollowAsync(_context.Hooks, follow.Assignment, _stop);
        await _post(new AgentEvent.RoleTaken(follow.Assignment.Instance, null, follow.RoleKey, error));
    }

    private async Task PrepareFolderAsync(Assignment assignment)
    {
        if (await _context.Senders.Crashes.FindLossAsync(assignment.Instance.Parent, _stop) is { } loss)
        {
            await _post(
                new AgentEvent.FolderFailed(assignment.Instance, assignment.Generation, loss, true)
                {
                    ReasonCode = StatusReason.HomeCrashed,
                }
            );
            return;
        }

        var result = await FinishResetAsync(assignment) ?? CreateFolder(assignment);
        if (result is AgentEvent.FolderCreated created && assignment.Parent is { Spec.Kind: MemberKind.Database } replica)
        {
            try
            {
                await new ReplicaHomes(_context).PrepareAsync(replica, _stop);
                result = created with { HasRemovedUsers = MustCleanData(assignment) };
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or DriverException)
            {
                result = new AgentEvent.FolderFailed(assignment.Instance, assignment.Generation, failure.Message, false);
            }
        }

        await _post(result);
    }

    /// <returns>Null unless the instance must not start.</returns>
    private async Task<AgentEvent?> FinishResetAsync(Assignment assignment)
    {
        try
        {
            await new ReplicaHomes(_context).FinishResetAsync(assignment.Parent ?? assignment, _stop);
            return null;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or DriverException)
        {
            var reason = $"its data is from before a restore, and was not set aside: {failure.Message}";
            return new AgentEvent.FolderFailed(assignment.Instance, assignment.Generation, reason, false);
        }
    }

    /// <summary>An instance must start even if the disk of the logs is full.</summary>
    private void DeletePurgedOutput(string component)
    {
        try
        {
            new Logs.PurgedOutput(_context.Self.Paths, () => _context.Session.Store.Read().State).Delete(component);
        }
        catch (IOException failure)
        {
            _context.Session.Context.Logger.LogWarning(
                "The log folder of {Component} was not prepared: {Reason}",
                component,
                failure.Message
            );
        }
    }

    private AgentEvent CreateFolder(Assignment assignment)
    {
        try
        {
            PurgedHome.Clear(_context, assignment.Instance);
            DeletePurgedOutput(assignment.Instance.Component);
            var mustExist = assignment.HomeMade && !new ReplicaHomes(_context).MayStartEmpty(assignment);
            if (_context.Folders.Ensure(assignment with { HomeMade = mustExist }) is { } warning)
            {
                _context.Session.Context.Logger.LogWarning("{Message}", warning);
            }

            return new AgentEvent.FolderCreated(assignment.Instance, assignment.Generation, MustCleanData(assignment))
            {
                NeedsThaw = NeedsThaw(assignment),
            };
        }
        catch (DataLostException lost)
        {
            return new AgentEvent.FolderFailed(assignment.Instance, assignment.Generation, lost.Message, true);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return new AgentEvent.FolderFailed(assignment.Instance, assignment.Generation, failure.Message, false)
            {
                ReasonCode = failure is AwaitingTakeOverException ? StatusReason.AwaitingTakeOver : StatusReason.None,
            };
        }
    }

    private DataAnonymizer Anonymizer => new(_context.Self.Paths, _context.Hooks);

    private bool MustCleanData(Assignment assignment) =>
        _removedUsers.MustDeleteBeforeServing(assignment) || Anonymizer.IsDue(assignment);

    /// <summary>The 'delete' hook comes first, because it finds users by their real names.</summary>
    private async Task<string?> CleanDataAsync(Assignment assignment)
    {
        var error = assignment.Spec.Hooks.ContainsKey(HookNames.Delete)
            ? await _removedUsers.DeleteAsync(assignment, _stop)
            : null;
        return error ?? await Anonymizer.RunAsync(assignment, _stop);
    }

    /// <summary>
    /// Whether the 'thaw' hook, which resumes writes, must run before the instance serves requests. Follower replicas skip it,
    /// because they accept no writes.
    /// </summary>
    private bool NeedsThaw(Assignment assignment) =>
        assignment.Role != InstanceRole.Follower
        && assignment.Spec.Hooks.ContainsKey(HookNames.Thaw)
        && new PendingThaws(_context.Self.Paths).Has(assignment.Instance.Parent);

    private async Task ThawAsync(AgentEffect.Thaw thaw)
    {
        string? error = null;
        if (NeedsThaw(thaw.Assignment))
        {
            error = await _context.Hooks.ThawPendingAsync(thaw.Assignment, _stop);
        }
        else
        {
            new PendingThaws(_context.Self.Paths).Delete(thaw.Assignment.Instance.Parent);
        }

        await _post(new AgentEvent.Thawed(thaw.Run.Instance, thaw.Run.Run, error));
    }

    private void CleanUp(AgentEffect.CleanUp cleanUp)
    {
        _context.Files.Delete(cleanUp.Instance, cleanUp.IsLast);
        if (!cleanUp.IsLast)
        {
            return;
        }

        var instance = cleanUp.Instance.Parent;
        var hasMoved = _context.Session.Store.Read().State.Running.Assignments.Find(instance) is { HomeJob: > 0 };
        if (_context.Folders.CleanUp(instance) is { } home && !hasMoved)
        {
            _context.Session.Context.Logger.LogWarning(
                "{Instance} is no longer assigned to this node; its data stays in {Folder}. Delete it if it is not needed.",
                instance,
                home
            );
        }
    }

    private async Task InstallVersionAsync(AgentEffect.InstallVersion version)
    {
        // Images have a separate concurrency limit, so that a hung container engine does not block the installation of other
        // versions.
        var limiter = version.Spec.Image is null ? _versions : _images;
        await limiter.WaitAsync(_stop);
        try
        {
            await _context.Versions.InstallAsync(
                version.Key,
                version.Spec,
                version.Configuration,
                stage => _ = _post(new AgentEvent.VersionStaged(version.Key, stage)).AsTask(),
                _stop
            );
            await _databases.CheckAsync(version, _stop);
            var image = version.Spec.Image is null ? null : ImageInfo.Read(_context.Self.Paths.Version(version.Key));
            await _post(new AgentEvent.VersionInstalled(version.Key, image?.Volumes.Any(ImageSpec.HoldsData) == true));
        }
        catch (ArtifactException failure)
        {
            await _post(new AgentEvent.VersionFailed(version.Key, failure.Message, failure.IsPermanent));
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            await _post(new AgentEvent.VersionFailed(version.Key, failure.Message, false));
        }
        finally
        {
            limiter.Release();
        }
    }

    private async Task StopAsync(AgentEffect.Stop stop)
    {
        var policy = _context.ExecSessions.StopTimes.Apply(stop.Instance, stop.Run, stop.Policy);
        await new LifecycleRunner(_context).BeforeStopAsync(stop, _stop);
        await DriverAsync(() => _context.Driver.StopAsync(stop.Instance, stop.Run, policy, _stop));
    }

    private async Task StartAsync(AgentEffect.Start start)
    {
        var (request, paths) = (start.Request, _context.Self.Paths);
        await _context.ExecSessions.CloseShellAsync(request.Instance.Parent);
        IDisposable? usage;
        try
        {
            usage = await _context.Senders.UseForStartAsync(request.Instance.Parent, _stop);
        }
        catch (Exception failure) when (failure is DriverException or IOException)
        {
            await _post(new AgentEvent.StartFailed(request.Instance, request.Run, failure.Message));
            return;
        }

        using var mirror = usage;
        if (start.Releasing is { IsRelease: true } hook && ReleaseStamp.IsCurrent(paths, hook))
        {
            await _post(new AgentEvent.ReleaseSkipped(request.Instance, request.SpecVersion, request.Restart));
            return;
        }

        if (start.Task is { } task && await TrySkipAsync(task, start))
        {
            return;
        }

        if (start.Releasing is { IsRelease: false } owner)
        {
            RecordRelease(owner);
        }

        await StartAsync(request);
    }

    /// <summary>Returns false if the task must start, and otherwise reports the result.</summary>
    private async Task<bool> TrySkipAsync(Assignment task, AgentEffect.Start start)
    {
        var stamp = new TaskStamp(_context.Self.Paths, task);
        try
        {
            if (!start.MaySkipTask || !stamp.IsCurrent())
            {
                stamp.Delete();
                return false;
            }

            await _post(new AgentEvent.TaskSkipped(task));
        }
        catch (IOException failure)
        {
            await _post(new AgentEvent.StartFailed(task.Instance, start.Request.Run, failure.Message));
        }

        return true;
    }

    private async Task RecordTaskAsync(Assignment task)
    {
        var stamp = new TaskStamp(_context.Self.Paths, task);
        try
        {
            if (!stamp.IsCurrent())
            {
                // The write must pass through the mirror.
                using var mirror = await _context.Senders.UseForStartAsync(task.Instance.Parent, _stop);
                stamp.Write();
            }
        }
        catch (Exception failure) when (failure is DriverException or IOException or UnauthorizedAccessException)
        {
            _context.Session.Context.Logger.LogWarning(
                "{Task} will run again on another node, because its end could not be recorded: {Reason}",
                task.Instance,
                failure.Message
            );
        }
    }

    private void RecordRelease(Assignment owner)
    {
        if (owner.Spec.Hooks.ContainsKey(HookNames.Release))
        {
            var failed = $"the version of {owner.Instance} could not be recorded in its data";
            EnqueueFolderWork(
                new AgentEffect.ListRuns(),
                owner.Instance,
                () => ReleaseStamp.Write(_context.Self.Paths, owner),
                failed
            );
        }
    }

    private void DeleteUnusedFiles(InstanceId instance) =>
        EnqueueFolderWork(
            new AgentEffect.ListRuns(),
            instance,
            () => _configurationWatcher.Started(instance),
            $"files that {instance} does not need any more could not be deleted"
        );

    private async Task StartAsync(StartRequest request)
    {
        if (CloneDiskGuard.FindObstacle(_context, request.Instance) is { } shortage)
        {
            await _post(new AgentEvent.StartFailed(request.Instance, request.Run, shortage));
            return;
        }

        if (await PortConflicts.FindAsync(request, _stop) is { } taken)
        {
            await _post(new AgentEvent.StartFailed(request.Instance, request.Run, taken, StatusReason.PortTaken));
            return;
        }

        await _driverCalls.WaitAsync(_stop);
        try
        {
            if (!CloneIsolation.AppliesTo(request.Environment))
            {
                request = await _context.Network.PrepareAsync(request, _stop);
            }

            _context.StartedUpdates.Record(
                _context.Session.Store.Read().State.Running,
                request.Instance.Component,
                request.SpecVersion
            );
            request = request.Container is null ? OnMachine(request) : await CompleteAsync(_keptContainers.Stamp(request));
            await Trials.RecordStartAsync(request);
            var run = await _context.Driver.StartAsync(request, _stop);
            _context.Counts.Started(request.Instance.Component);
            await _post(new AgentEvent.Started(run));
            if (request.Container is null or { OverlapLogFolder: "" })
            {
                DeleteUnusedFiles(request.Instance);
            }
        }
        catch (Exception failure) when (failure is DriverException or IOException)
        {
            await _post(new AgentEvent.StartFailed(request.Instance, request.Run, failure.Message));
        }
        finally
        {
            _driverCalls.Release();
        }
    }

    /// <summary>
    /// Adds the container's image and mounts to the start request. This runs in a queue, so that two containers of an instance
    /// never create the same folder at once.
    /// </summary>
    private async Task<StartRequest> CompleteAsync(StartRequest request)
    {
        var completed = request;
        await _folderQueue.Enqueue($"{request.Instance.Parent}", () =>
        {
            completed = _context.Images.Complete(request, _context.Session.Store.Read().State);
            return Task.CompletedTask;
        })();
        return completed;
    }

    /// <summary>Whether the process is an instance's own, as opposed to one started for a job or an exec session.</summary>
    public static bool IsOfInstance(DriverInstance run) => !JobWork.IsRun(run.Instance) && !LeasedContainer.Is(run.Instance);

    /// <summary>Sends the driver's process list to the agent core.</summary>
    private async Task ListAsync()
    {
        // The core relies on the list to reflect every earlier renewal.
        await WhenDoneAsync<AgentEffect.SetLease>();
        var runs = (await _context.Driver.ListAsync(_stop)).Where(IsOfInstance).ToList();
        runs.RemoveAll(run => _keptContainers.IsParked(run, _context.Self.Node));
        runs.ForEach(_context.Network.Observe);
        await _post(new AgentEvent.RunsListed(runs));
    }

    private static StartRequest OnMachine(StartRequest request)
    {
        var executable = ExecutablePath.Find(
            request.Command[0],
            request.Environment[InstanceVariables.Artifact],
            request.Environment["PATH"]
        );
        return request with
        {
            Command = [executable, .. request.Command.Skip(1)],
            User = request.User is null ? null : UserAccount.Find(request.User).Name,
        };
    }

    private async Task DriverAsync(Func<Task> call)
    {
        await _driverCalls.WaitAsync(_stop);
        try
        {
            await CallAsync(call);
        }
        finally
        {
            _driverCalls.Release();
        }
    }

    /// <summary>
    /// Calls the process driver without waiting for the concurrency limit. Lease renewals use this method, because a lease could
    /// otherwise expire while many other instances are starting.
    /// </summary>
    private async Task CallAsync(Func<Task> call)
    {
        try
        {
            await call();
        }
        catch (DriverException failure)
        {
            await _post(new AgentEvent.DriverFailed(failure.Message));
        }
    }

    private async Task SetPromisesAsync(Pryv.Internal.V1.PromiseSettings settings)
    {
        try
        {
            await _post(new AgentEvent.PromisesSet(await _context.Driver.SetPromisesAsync(settings, _stop)));
        }
        catch (DriverException failure)
        {
            await _post(new AgentEvent.PromisesSet(null, failure.Message));
        }
    }

    private async Task ReportAsync(AgentEffect.Report report)
    {
        try
        {
            var reply = await _context.ReportAsync(report.Message, TimeSpan.FromMilliseconds(report.TimeoutMs), _stop);
            await _post(new AgentEvent.ReportAnswered(report.Message.Sequence, reply));
        }
        catch (RpcException failure)
        {
            _context.Session.Context.Logger.LogDebug("No leader accepted the agent's report: {Reason}", failure.Status.Detail);
            await _post(new AgentEvent.ReportFailed(report.Message.Sequence));
        }
    }

    private void Watch(AgentEffect.Watch watch)
    {
        var (run, assignment) = (watch.Run, watch.Assignment);
        var target = TargetOf(run, assignment, watch.Configuration);
        if (run.Slot == ContainerSlot.Regular && run.Instance != assignment.Instance)
        {
            // The ports of this stand-in are still forwarded to the old container in the alternate slot.
            target = target.AtContainer(assignment.Owner.Part, () => _context.Network.Forwarder.AddressOf(run.Pid));
        }

        _checks.Watch(run, assignment, target);
    }

    private async Task VerifyAsync(AgentEffect.Verify verify)
    {
        var error = verify.Assignment.Spec.Update?.Verify is { } check
            ? await VersionCheck.RunAsync(check, TargetOf(verify.Run, verify.Assignment, verify.Configuration), _stop)
            : null;
        await _post(new AgentEvent.Verified(verify.Run.Instance, verify.Run.Run, error));
    }

    private async Task NotifyReloadAsync(AgentEffect.NotifyReload reload)
    {
        var error = await ReloadNotifier.RunAsync(
            reload,
            TargetOf(reload.Run, reload.Assignment, reload.Configuration),
            _context.Driver,
            _stop
        );
        var (run, paths) = (reload.Run, reload.Changed.Select(file => file.Path).ToList());
        if (error.Length > 0)
        {
            _context.Session.Context.Logger.LogWarning("{Instance}: {Problem}", run.Instance, error);
        }

        await _post(
            new AgentEvent.ReloadNotified(
                run.Instance,
                run.Run,
                paths.ToDictionary(path => path, path => reload.Configuration.ContentHashes[path]),
                error
            )
        );
    }

    /// <summary>Builds the environment and addresses that the instance's health checks and commands use.</summary>
    private ProbeTarget TargetOf(DriverInstance run, Assignment assignment, Configuration configuration)
    {
        var environment = StartRequestBuilder.EnvironmentOf(assignment, _context.Self, _context.Session.Epoch, configuration);
        var target = assignment.Spec.Image is null
            ? new ProbeTarget(
                () => _context.Self.For(assignment.Spec).Bind,
                assignment.Ports,
                environment,
                environment[InstanceVariables.Data],
                environment[InstanceVariables.Artifact],
                assignment.Spec.User
            )
            : new ProbeTarget(
                () => _context.Self.For(assignment.Spec).Bind,
                assignment.Ports,
                NodeImages.EnvironmentOf(_context.Self.Paths.Version(VersionKey.For(assignment)), environment),
                "/",
                "",
                null
            )
            {
                Container = (run.Instance, run.Run),
            };
        var isKnown = configuration.IsFor(assignment) || !Configuration.IsNeededBy(assignment.Spec);
        return target with
        {
            Driver = _context.Driver,
            WasHeldSinceAsync = (bootMs, cancel) => _context.Gates.HasHeldSinceAsync(run.Instance.Parent, bootMs, cancel),
            CanQuoteOutput = isKnown,
            Withheld = WithheldOutput.For(_context.Session.Store.Read().State, assignment, _context.Self.Paths),
            Variables = configuration.Values,
            Redactor = Redactor.Create(assignment.Spec, environment, configuration),
            Published = [.. assignment.Spec.Ports.Where(port => port.Inside is not null)],
        };
    }
}
