using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryvd.Guard.Native;
using Pryvd.Agent.Artifacts;
using Pryvd.Agent.Checks;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Files;
using Pryvd.Agent.Images;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Sessions;

namespace Pryvd.Agent.Runner;

/// <summary>Executes effects, concurrently if they are independent. Each result is sent back to the core as an event.</summary>
internal sealed class EffectRunner : IAsyncDisposable
{
    private const int DriverCallsAtOnce = 16;
    private const int VersionsAtOnce = 4;
    private static readonly TimeSpan TidyPace = TimeSpan.FromSeconds(30);

    private readonly AgentParts _parts;
    private readonly Func<AgentEvent, ValueTask> _answer;
    private readonly CancellationToken _stop;
    private readonly CheckRunner _checks;
    private readonly Configuring _configuring;
    private readonly FormerUsers _former;
    private readonly SemaphoreSlim _driverCalls = new(DriverCallsAtOnce);
    private readonly SemaphoreSlim _versions = new(VersionsAtOnce);
    private readonly SemaphoreSlim _images = new(VersionsAtOnce);
    private readonly Lock _gate = new();
    private readonly HashSet<Task> _work = [];
    private readonly DiskTurns _turns = new();

    public EffectRunner(AgentParts parts, Func<AgentEvent, ValueTask> answer, CancellationToken stop)
    {
        (_parts, _answer, _stop) = (parts, answer, stop);
        _former = FormerUsers.Of(parts);
        _configuring = new Configuring(parts.Session.Store, parts.SelfNow, parts.Secrets, parts.Files, answer);
        _checks = new CheckRunner(turned => answer(turned), BootClock.NowMs, fails => answer(fails), parts.Counts);
    }

    /// <summary>Faults when an effect fails unexpectedly.</summary>
    public TaskCompletionSource Fault { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Keeps the instances' configuration up to date until cancelled.</summary>
    public Task ConfigureAsync() => _configuring.RunAsync(_stop);

    /// <summary>Periodically deletes unpacked versions that are no longer needed, until cancelled.</summary>
    public async Task TidyVersionsAsync()
    {
        while (true)
        {
            await Task.Delay(TidyPace, _stop);
            try
            {
                await Task.Run(() => _parts.Versions.Tidy((component, content) => FormerVersions.StayOf(_parts.Session.Store.Read().State.Running, component, content)), _stop);
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                _parts.Session.Parts.Logger.LogWarning("Unused unpacked versions could not be deleted: {Reason}", failure.Message);
            }
        }
    }

    /// <summary>
    /// Starts all effects. The agent's memory is durable when this returns. Lease renewals do not wait for that write, because
    /// their runs were persisted before they started.
    /// </summary>
    public void Carry(IReadOnlyList<AgentEffect> effects)
    {
        effects.OfType<AgentEffect.SetLease>().ToList().ForEach(Carry);

        // Set first, so that a version being installed now is not deleted as unneeded.
        effects.OfType<AgentEffect.KeepVersions>().ToList().ForEach(_parts.Versions.Folders.Need);
        foreach (var effect in effects.Where(effect => effect is not AgentEffect.SetLease))
        {
            Carry(effect);
        }
    }

    /// <summary>Completes when all effects started so far have finished.</summary>
    public Task WhenDoneAsync()
    {
        lock (_gate)
        {
            return Task.WhenAll(_work.ToList());
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _checks.DisposeAsync();
        await WhenDoneAsync();
        _driverCalls.Dispose();
        _versions.Dispose();
        _images.Dispose();
        _turns.Dispose();
    }

    private void Carry(AgentEffect effect)
    {
        switch (effect)
        {
            case AgentEffect.Remember remember: _parts.Memory.Write(remember.Memory); break;
            case AgentEffect.Fault fault: _parts.Session.Faults.Note($"{fault.Instance}", fault.Failure); break;
            case AgentEffect.Say { Warning: true } say: _parts.Session.Parts.Logger.LogWarning("{Message}", say.Message); break;
            case AgentEffect.Say say: _parts.Session.Parts.Logger.LogInformation("{Message}", say.Message); break;
            case AgentEffect.Watch watch: Watch(watch); break;
            case AgentEffect.Tell tell: Begin(effect, () => TellAsync(tell)); break;
            case AgentEffect.Follow follow: Begin(effect, async () => await _answer(new AgentEvent.RoleTaken(follow.Assignment.Instance, null, follow.Mark, await RoleTaking.FollowAsync(_parts.Hooks, follow.Assignment, _stop)))); break;
            case AgentEffect.ChangeRole change: Begin(effect, async () => await _answer(new AgentEvent.RoleTaken(change.Run.Instance, change.Run.Run, change.Mark, await RoleTaking.ChangeAsync(_parts.Hooks, _parts.Driver, change, _stop)))); break;
            case AgentEffect.Verify verify: Begin(effect, () => VerifyAsync(verify)); break;
            case AgentEffect.DeleteFormerUsers former: Begin(effect, async () => await _answer(new AgentEvent.FormerUsersDeleted(former.Run.Instance, former.Run.Run, await _former.DeleteAsync(former.Assignment, _stop)))); break;
            case AgentEffect.Thaw thaw: Begin(effect, () => ThawAsync(thaw)); break;
            case AgentEffect.CountRestart restart: Begin(effect, () =>
            {
                if (_parts.Session.Store.Read().State.Running.Assignments.Find(restart.Instance.Whole) is { } crashed)
                {
                    _parts.Crashes.Add(crashed, _parts.Session.Time.Now);
                }

                _parts.Restarts.Count(restart.Instance, restart.Run, restart.How);
                return Task.CompletedTask;
            }); break;
            case AgentEffect.Unwatch unwatch: _checks.Unwatch(unwatch.Instance, unwatch.Run); break;
            case AgentEffect.Configure configure: _configuring.Follow(configure.Assignment); break;
            case AgentEffect.KeepVersions: break;
            case AgentEffect.CleanUp gone:
                _configuring.Leave(gone.Instance);
                InTurn(effect, gone.Instance, () => CleanUp(gone), $"the remains of {gone.Instance} could not be cleaned up");
                break;
            case AgentEffect.MakeFolder folder: Begin(effect, _turns.Enter($"{folder.Assignment.Instance.Whole}", () => _answer(MakeFolder(folder.Assignment)).AsTask())); break;
            case AgentEffect.MakeVersion version: Begin(effect, () => MakeVersionAsync(version)); break;
            case AgentEffect.ListRuns: Begin(effect, () => DriverAsync(ListAsync)); break;
            case AgentEffect.Start start: Begin(effect, () => StartAsync(start.Order)); break;
            case AgentEffect.Stop stop: Begin(effect, () => DriverAsync(() => _parts.Driver.StopAsync(stop.Instance, stop.Run, stop.Policy, _stop))); break;
            case AgentEffect.SetStop stop: Begin(effect, () => DriverAsync(() => _parts.Driver.SetStopAsync(stop.Instance, stop.Run, stop.Policy, _stop))); break;
            case AgentEffect.SetLease lease: Begin(effect, () => CallAsync(() => _parts.Driver.SetLeaseAsync(lease.Instance, lease.Run, lease.LeaseEndBootMs, _stop))); break;
            case AgentEffect.ShortenLease lease: Begin(effect, () => CallAsync(() => _parts.Driver.ShortenLeaseAsync(lease.Instance, lease.Run, lease.LeaseEndBootMs, _stop))); break;
            case AgentEffect.Forget forget: Begin(effect, () => DriverAsync(() => _parts.Driver.ForgetAsync(forget.Instance, forget.Run, _stop))); break;
            case AgentEffect.Report report: Begin(effect, () => ReportAsync(report)); break;
            default: throw new InvalidOperationException($"there is no handler for {effect.GetType().Name}");
        }
    }

    private void Begin(AgentEffect effect, Func<Task> work)
    {
        var task = Task.Run(() => GuardedAsync(effect, work));
        lock (_gate)
        {
            _work.Add(task);
        }

        _ = task.ContinueWith(
            done =>
            {
                lock (_gate)
                {
                    _work.Remove(done);
                }
            },
            TaskScheduler.Default);
    }

    private async Task GuardedAsync(AgentEffect effect, Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // The session is ending. The next session lists the actual runs.
        }
        catch (Exception failure) when (Faults.IsOfWork(failure) && !_stop.IsCancellationRequested)
        {
            _parts.Session.Faults.Note($"executing an action on this node ({effect.GetType().Name})", failure);
            await _answer(FailureOf(effect, $"internal error in pryvd: {failure.Message}"));
        }
        catch (Exception failure)
        {
            Fault.TrySetException(failure);
        }
    }

    /// <summary>Returns the event for an effect that failed unexpectedly. The core waits for an answer to each effect.</summary>
    internal static AgentEvent FailureOf(AgentEffect effect, string reason) => effect switch
    {
        AgentEffect.MakeFolder folder => new AgentEvent.FolderFailed(folder.Assignment.Instance, folder.Assignment.Generation, reason, false),
        AgentEffect.MakeVersion version => new AgentEvent.VersionFailed(version.Key, reason, false),
        AgentEffect.Start start => new AgentEvent.StartFailed(start.Order.Instance, start.Order.Run, reason),
        AgentEffect.Verify verify => new AgentEvent.Verified(verify.Run.Instance, verify.Run.Run, reason),
        AgentEffect.Tell tell => new AgentEvent.Told(tell.Run.Instance, tell.Run.Run, tell.Changed.ToDictionary(file => file.Path, file => tell.Configuration.Marks[file.Path]), reason),
        AgentEffect.Follow follow => new AgentEvent.RoleTaken(follow.Assignment.Instance, null, follow.Mark, reason),
        AgentEffect.ChangeRole change => new AgentEvent.RoleTaken(change.Run.Instance, change.Run.Run, change.Mark, reason),
        AgentEffect.DeleteFormerUsers former => new AgentEvent.FormerUsersDeleted(former.Run.Instance, former.Run.Run, reason),
        AgentEffect.Thaw thaw => new AgentEvent.Thawed(thaw.Run.Instance, thaw.Run.Run, reason),
        AgentEffect.Report report => new AgentEvent.ReportFailed(report.Message.Sequence),
        _ => new AgentEvent.DriverFailed(reason),
    };

    private void InTurn(AgentEffect effect, InstanceId instance, Action work, string failed) => Begin(effect, _turns.Enter($"{instance.Whole}", () =>
    {
        try
        {
            work();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            _parts.Session.Parts.Logger.LogWarning("On this node {What}: {Reason}", failed, failure.Message);
        }

        return Task.CompletedTask;
    }));

    private AgentEvent MakeFolder(Assignment order)
    {
        try
        {
            CopyStore.TrashIfPurged(_parts.Self.Paths, order.Instance, _parts.Session.ClusterId, _parts.Session.Store.Read().State);
            if (_parts.Folders.Make(order) is { } aside)
            {
                _parts.Session.Parts.Logger.LogWarning("{Message}", aside);
            }

            return new AgentEvent.FolderMade(order.Instance, order.Generation, _former.AreIn(order)) { NeedsThaw = NeedsThaw(order) };
        }
        catch (DataLostException lost)
        {
            return new AgentEvent.FolderFailed(order.Instance, order.Generation, lost.Message, true);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return new AgentEvent.FolderFailed(order.Instance, order.Generation, failure.Message, false);
        }
    }

    /// <summary>A follower takes no writes, so it need not wait for the hook.</summary>
    private bool NeedsThaw(Assignment order) =>
        order.Role != InstanceRole.Follower
        && order.Spec.Hooks.ContainsKey(HookNames.Thaw)
        && new HeldNotes(_parts.Self.Paths).Has(order.Instance.Whole);

    private async Task ThawAsync(AgentEffect.Thaw thaw)
    {
        string? error = null;
        if (NeedsThaw(thaw.Assignment))
        {
            var result = await _parts.Hooks.RunAsync(thaw.Assignment, HookNames.Thaw, HookRunner.NoMore, readsOutput: false, _stop);
            error = result.Problem;
        }

        if (error is null)
        {
            new HeldNotes(_parts.Self.Paths).Delete(thaw.Assignment.Instance.Whole);
        }

        await _answer(new AgentEvent.Thawed(thaw.Run.Instance, thaw.Run.Run, error));
    }

    private void CleanUp(AgentEffect.CleanUp gone)
    {
        _parts.Files.Delete(gone.Instance);
        if (!gone.IsLast)
        {
            return;
        }

        var instance = gone.Instance.Whole;
        var hasMoved = _parts.Session.Store.Read().State.Running.Assignments.Find(instance) is { HomeJob: > 0 };
        if (_parts.Folders.CleanUp(instance) is { } kept && !hasMoved)
        {
            _parts.Session.Parts.Logger.LogWarning("{Instance} is no longer assigned to this node; its data stays in {Folder}. Delete it if it is not needed.", instance, kept);
        }
    }

    private async Task MakeVersionAsync(AgentEffect.MakeVersion version)
    {
        // Images have a separate limit, so that a hanging container engine does not block other versions.
        var turn = version.Spec.Image is null ? _versions : _images;
        await turn.WaitAsync(_stop);
        try
        {
            await _parts.Versions.MakeAsync(version.Key, version.Spec, version.Configuration, stage => _ = _answer(new AgentEvent.VersionStaged(version.Key, stage)).AsTask(), _stop);
            await _answer(new AgentEvent.VersionMade(version.Key));
        }
        catch (ArtifactException failure)
        {
            await _answer(new AgentEvent.VersionFailed(version.Key, failure.Message, failure.IsFinal));
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            await _answer(new AgentEvent.VersionFailed(version.Key, failure.Message, false));
        }
        finally
        {
            turn.Release();
        }
    }

    private async Task StartAsync(StartOrder order)
    {
        if (await TakenPorts.OfAsync(order, _stop) is { } taken)
        {
            await _answer(new AgentEvent.StartFailed(order.Instance, order.Run, taken, StatusNote.PortTaken));
            return;
        }

        await _driverCalls.WaitAsync(_stop);
        try
        {
            var run = await _parts.Driver.StartAsync(order.Container is null ? OnMachine(order) : await CompleteAsync(order), _stop);
            _parts.Counts.Started(order.Instance.Component);
            await _answer(new AgentEvent.Started(run));
            InTurn(new AgentEffect.ListRuns(), order.Instance, () => _configuring.Started(order.Instance), $"files that {order.Instance} does not need any more could not be deleted");
        }
        catch (Exception failure) when (failure is DriverException or IOException)
        {
            await _answer(new AgentEvent.StartFailed(order.Instance, order.Run, failure.Message));
        }
        finally
        {
            _driverCalls.Release();
        }
    }

    /// <summary>Queued, so that parts that share a folder do not create it concurrently.</summary>
    private async Task<StartOrder> CompleteAsync(StartOrder order)
    {
        var completed = order;
        await _turns.Enter($"{order.Instance.Whole}", () =>
        {
            completed = _parts.Images.Complete(order);
            return Task.CompletedTask;
        })();
        return completed;
    }

    /// <summary>Runs that belong to jobs are filtered out, because they are not instances.</summary>
    private async Task ListAsync()
    {
        var runs = await _parts.Driver.ListAsync(_stop);
        await _answer(new AgentEvent.RunsListed([.. runs.Where(run => !JobWork.IsRun(run.Instance))]));
    }

    private static StartOrder OnMachine(StartOrder order)
    {
        var program = ProgramPath.Find(order.Command[0], order.Environment[InstanceVariables.Artifact], order.Environment["PATH"]);
        return order with { Command = [program, .. order.Command.Skip(1)], User = order.User is null ? null : UserAccount.Find(order.User).Name };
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
    /// Calls the driver without throttling. Lease renewals use this directly, because a lease must not expire while many other
    /// instances are starting.
    /// </summary>
    private async Task CallAsync(Func<Task> call)
    {
        try
        {
            await call();
        }
        catch (DriverException failure)
        {
            await _answer(new AgentEvent.DriverFailed(failure.Message));
        }
    }

    private async Task ReportAsync(AgentEffect.Report report)
    {
        try
        {
            var reply = await _parts.ReportAsync(report.Message, TimeSpan.FromMilliseconds(report.PatienceMs), _stop);
            await _answer(new AgentEvent.ReportAnswered(report.Message.Sequence, reply));
        }
        catch (RpcException failure)
        {
            _parts.Session.Parts.Logger.LogDebug("No leader accepted the agent's report: {Reason}", failure.Status.Detail);
            await _answer(new AgentEvent.ReportFailed(report.Message.Sequence));
        }
    }

    private void Watch(AgentEffect.Watch watch) => _checks.Watch(watch.Run, watch.Assignment, TargetOf(watch.Run, watch.Assignment, watch.Configuration));

    private async Task VerifyAsync(AgentEffect.Verify verify)
    {
        var problem = verify.Assignment.Spec.Update?.Verify is { } check ? await VersionCheck.RunAsync(check, TargetOf(verify.Run, verify.Assignment, verify.Configuration), _stop) : null;
        await _answer(new AgentEvent.Verified(verify.Run.Instance, verify.Run.Run, problem));
    }

    private async Task TellAsync(AgentEffect.Tell tell)
    {
        var problem = await Telling.RunAsync(tell, TargetOf(tell.Run, tell.Assignment, tell.Configuration), _parts.Driver, _stop);
        var (run, paths) = (tell.Run, tell.Changed.Select(file => file.Path).ToList());
        if (problem.Length > 0)
        {
            _parts.Session.Parts.Logger.LogWarning("{Instance}: {Problem}", run.Instance, problem);
        }

        await _answer(new AgentEvent.Told(run.Instance, run.Run, paths.ToDictionary(path => path, path => tell.Configuration.Marks[path]), problem));
    }

    /// <summary>Builds the target for the instance's checks and commands.</summary>
    private ProbeTarget TargetOf(DriverInstance run, Assignment assignment, Configuration configuration)
    {
        var environment = StartOrders.EnvironmentOf(assignment, _parts.Self, _parts.Session.Epoch, configuration);
        var target = assignment.Spec.Image is null
            ? new ProbeTarget(() => _parts.Self.Bind, assignment.Ports, environment, environment[InstanceVariables.Data], environment[InstanceVariables.Artifact], assignment.Spec.User)
            : new ProbeTarget(() => _parts.Self.Bind, assignment.Ports, NodeImages.EnvironmentOf(_parts.Self.Paths.Version(VersionKey.Of(assignment)), environment), "/", "", null)
            {
                Inside = (run.Instance, run.Run),
            };
        var isKnown = configuration.IsFor(assignment) || !Configuration.IsNeededBy(assignment.Spec);
        return target with { Driver = _parts.Driver, MayQuote = isKnown, Variables = configuration.Values, Wording = Wording.Of(assignment.Spec, environment, configuration), Published = [.. assignment.Spec.Ports.Where(port => port.Inside is not null)] };
    }
}
