using Pryv.Internal.V1;
using Pryvd.Guard.Native;
using Pryvd.Guard.Pausing;

namespace Pryvd.Guard.Protocol;

/// <summary>Executes the requests that clients send to the guard process.</summary>
internal sealed class GuardCalls(
    Runs runs,
    CommandRuns commands,
    ContainerCommands containerCommands,
    InstanceFreezer freezer,
    PromiseExchange promises,
    string release,
    GuardLog log
)
{
    private const string AnotherStartReason = "another process of the instance was started";

    /// <summary>
    /// Executes a request and returns its reply. Returns null if the reply is sent later. This is the case for requests that run
    /// a command, pause an instance or start a systemd unit.
    /// </summary>
    public GuardReply? Answer(GuardRequest request, GuardCaller caller)
    {
        try
        {
            if (IsAnsweredLater(request, caller))
            {
                return null;
            }

            var reply = AnswerOf(request, caller);
            reply.Id = request.Id;
            return reply;
        }
        catch (GuardException rejection)
        {
            return new GuardReply { Id = request.Id, Refusal = GuardRejections.ToProto(rejection) };
        }
        catch (Exception failure)
        {
            // Log the error and continue. The other requests that arrived with this one must still be answered, and they may
            // include lease renewals.
            log.Log($"a request failed ({request.WhatCase}); the guard continues: {failure}");
            return new GuardReply
            {
                Id = request.Id,
                Refusal = new GuardRefusal
                {
                    Message = $"Internal error in the guard process (see guard.log for details): {failure.Message}",
                },
            };
        }
    }

    private bool IsAnsweredLater(GuardRequest request, GuardCaller caller)
    {
        switch (request.WhatCase)
        {
            case GuardRequest.WhatOneofCase.Command:
                StartCommand(request.Command, caller, request.Id);
                return true;
            case GuardRequest.WhatOneofCase.Hold:
                freezer.Freeze(request.Hold, caller, request.Id);
                return true;
            case GuardRequest.WhatOneofCase.LetGo:
                freezer.Thaw(caller, request.LetGo.Id, request.Id);
                return true;
            case GuardRequest.WhatOneofCase.StartUnit when runs.Find(request.StartUnit.Order) is null:
                freezer.Abort(request.StartUnit.Order.Component, request.StartUnit.Order.Ordinal, AnotherStartReason);
                runs.StartUnit(request.StartUnit, caller, request.Id);
                return true;
            default:
                return false;
        }
    }

    private static GuardReply Done => new() { Done = new GuardDone() };

    private GuardReply AnswerOf(GuardRequest request, GuardCaller caller)
    {
        switch (request.WhatCase)
        {
            case GuardRequest.WhatOneofCase.Hello:
                return new GuardReply
                {
                    Welcome = new GuardWelcome
                    {
                        Version = GuardFrames.Version,
                        Release = release,
                        Pid = Environment.ProcessId,
                    },
                };
            case GuardRequest.WhatOneofCase.List:
                return new GuardReply { Runs = new GuardRuns { Runs = { runs.All.Select(r => r.Record.Run) } } };
            case GuardRequest.WhatOneofCase.Start:
                return Started(request.Start, () => runs.Start(request.Start));
            case GuardRequest.WhatOneofCase.StartUnit:
                return new GuardReply { Run = runs.Find(request.StartUnit.Order)!.Record.Run };
            case GuardRequest.WhatOneofCase.StartContainer:
                return Started(request.StartContainer.Order, () => runs.StartContainer(request.StartContainer));
            case GuardRequest.WhatOneofCase.Stop:
                return Stop(request.Stop);
            case GuardRequest.WhatOneofCase.Lease:
                runs.Lease(
                    new RunKey(request.Lease.Component, request.Lease.Ordinal, request.Lease.Run, request.Lease.Part),
                    request.Lease.LeaseEndBootMs,
                    request.Lease.Shorten
                );
                return Done;
            case GuardRequest.WhatOneofCase.Promises:
                return new GuardReply { Promiser = promises.Configure(request.Promises) };
            case GuardRequest.WhatOneofCase.Forget:
                runs.Forget(
                    new RunKey(request.Forget.Component, request.Forget.Ordinal, request.Forget.Run, request.Forget.Part)
                );
                return Done;
            case GuardRequest.WhatOneofCase.Discard:
                runs.Discard(
                    new RunKey(request.Discard.Component, request.Discard.Ordinal, request.Discard.Run, request.Discard.Part)
                );
                return Done;
            case GuardRequest.WhatOneofCase.Watch:
                return Watch(caller);
            case GuardRequest.WhatOneofCase.Cancel:
                commands.Cancel(caller, request.Cancel.Id);
                containerCommands.Cancel(caller, request.Cancel.Id);
                return Done;
            case GuardRequest.WhatOneofCase.Signal:
                RequireSignal(request.Signal.Signal);
                commands.Signal(caller, request.Signal.Id, request.Signal.Signal);
                containerCommands.Signal(caller, request.Signal.Id, request.Signal.Signal);
                return Done;
            case GuardRequest.WhatOneofCase.Resize:
                containerCommands.Resize(caller, request.Resize.Id, request.Resize.Size);
                return Done;
            case GuardRequest.WhatOneofCase.StopPolicy:
                return Change(request.StopPolicy);
            case GuardRequest.WhatOneofCase.Port:
                return new GuardReply
                {
                    Stranger = runs.FindPortOwner(
                        new RunKey(request.Port.Component, request.Port.Ordinal, request.Port.Run, request.Port.Part),
                        request.Port.Port
                    ),
                };
            default:
                throw new GuardException(
                    $"The guard process (release {release}) does not support this request. Restart pryvd-guard at a "
                        + "time when instances with automatic failover may be interrupted."
                );
        }
    }

    private void StartCommand(GuardCommand command, GuardCaller caller, ulong id)
    {
        if (command.Inside is { } run)
        {
            var key = new RunKey(run.Component, run.Ordinal, run.Run, run.Part);
            containerCommands.Start(command, command.Attaches ? runs.ContainerToAttach(key) : runs.ContainerOf(key), caller, id);
        }
        else
        {
            commands.Start(command, caller, id, runs.Alive);
        }
    }

    private GuardReply Started(GuardOrder startRequest, Func<GuardRun> start)
    {
        freezer.Abort(startRequest.Component, startRequest.Ordinal, AnotherStartReason);
        return new GuardReply { Run = start() };
    }

    // Subscribes the caller to exit notifications. Earlier exits that are still recorded are sent too, so that no exit is missed
    // between a List request and a Watch request.
    private GuardReply Watch(GuardCaller caller)
    {
        caller.Watches = true;
        foreach (var run in runs.All.Where(r => !r.IsAlive))
        {
            caller.Send(new GuardReply { Ended = run.Record.Run });
        }

        return Done;
    }

    private GuardReply Change(GuardStopPolicy policy)
    {
        RequireSignal(policy.Signal);
        runs.SetStopPolicy(new RunKey(policy.Component, policy.Ordinal, policy.Run, policy.Part), policy.Signal, policy.GraceMs);
        return Done;
    }

    private static void RequireSignal(int signal)
    {
        if (signal is <= 0 or > PosixSignals.Highest)
        {
            throw new GuardException($"{signal} is not a valid signal.");
        }
    }

    private GuardReply Stop(GuardStop stop)
    {
        RequireSignal(stop.Signal);
        freezer.Abort(stop.Component, stop.Ordinal, "the instance is being stopped");
        runs.Stop(new RunKey(stop.Component, stop.Ordinal, stop.Run, stop.Part), stop.Signal, stop.GraceMs);
        return Done;
    }
}
