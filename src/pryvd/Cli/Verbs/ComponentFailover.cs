using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model;

namespace Pryvd.Cli.Verbs;

internal static class ComponentFailover
{
    /// <param name="onProject">
    /// Turns the verb into 'pryvd failover'. That one also recovers the quorum of two machines, and lets a machine that works hand
    /// its data or its primary over instead of refusing the failover.
    /// </param>
    public static Verb Create(GlobalOptions globals, Func<Verb, Verb>? onProject = null)
    {
        var (handsOver, recoveryKey) = (onProject is not null, LostVoter.RecoveryKeyOption());
        var (instance, yes) = (ComponentArguments.Instance(), Flags.Yes());
        var off = new Option<bool>("--machine-off")
        {
            Description =
                "Confirm that the project's previous machine is switched off, so that the failover does not wait for "
                + "its lease. Required with --yes if the project has no lease",
        };
        var force = new Option<bool>("--force")
        {
            Description =
                "Fail over although the project's node still reports. That node counts as dead until the project has left, "
                + "so its other projects with automatic failover may leave too",
        };
        var drill = new Option<bool>("--drill")
        {
            Description =
                "Rehearse: hand the project to its standby, check that it serves there, and hand it back. No write is lost",
        };
        var cause = NodeOperation.Cause();
        var detach = JobStart.Detach();
        var to = new Option<string>("--to")
        {
            Description = "For a machine that works, or a database: the node that takes over [default: the best one]",
            HelpName = "NODE",
        };
        var acceptLoss = new Option<bool>("--accept-loss")
        {
            Description = "For a database: promote a follower although an unreachable replica may have newer commits",
        };
        var verb = new Verb(
            "failover",
            "Fail an instance over to its standby after its machine was lost. Writes since the standby's last update are lost",
            "pryvd component failover core/0",
            "pryvd component failover core/0 --machine-off --yes",
            "pryvd component failover shop --drill"
        )
        {
            instance,
            yes,
            off,
            force,
            drill,
            cause,
            detach,
        };
        if (handsOver)
        {
            verb.Add(to);
            verb.Add(acceptLoss);
            verb.Add(recoveryKey);
        }

        LostVoter? lost = null;
        verb.WithAction(globals, async call =>
        {
            if (call.Value(drill))
            {
                if (call.Value(off) || call.Value(force))
                {
                    throw CliException.Usage("--drill cannot be combined with --machine-off or --force.");
                }

                var start = new StartDrillRequest { Name = call.Value(instance), Cause = call.Value(cause) ?? "" };
                return await FailoverDrill.RunAsync(call, start, call.Value(yes), call.Value(detach));
            }

            var name = await TargetNames.InstanceAsync(call, call.Value(instance));
            var explained = await call.Read(options =>
                call.Daemon.Components.ExplainInstanceAsync(new ExplainInstanceRequest { Instance = name }, options)
            );
            if (lost is not null && (explained.Instance.Node != lost.Name || explained.Instance.Home == "anywhere"))
            {
                return await lost.AwaitServingAsync(name);
            }

            if (handsOver && explained.Instance is { } current)
            {
                var handover = new Handover(call, current, call.Value(to) ?? "", call.Value(cause) ?? "", call.Value(detach));
                if (current.Role != "")
                {
                    return await handover.SwitchOverAsync(call.Value(acceptLoss), call.Value(force));
                }

                if (lost is null && handover.IsMachineWorking && !call.Value(off) && !call.Value(force))
                {
                    return await handover.MoveAsync(call.Value(yes));
                }

                if (call.Value(to) is { } node && node != current.Standby?.Node)
                {
                    throw CliException.Usage($"Only the standby of {call.NameOf(name)} can take over now.", "omit --to");
                }
            }

            // After a recovery, such a standby takes over by itself, and the request only shortens the wait.
            var isAutomatic = lost is not null && explained.Instance is { Leased: true, Standby.InSync: true };
            await Question.Confirm(call, call.Value(yes) || isAutomatic, Loss(call, name, explained));
            var request = new MoveInstanceRequest
            {
                Instance = name,
                FromStandby = true,
                MachineOff = call.Value(off) || !call.Value(yes),
                IgnoreLease = call.Value(off) || lost is not null,
                Force = call.Value(force),
                Cause = call.Value(cause) ?? "",
            };
            var reply = await call.Write(request, options => call.Daemon.Jobs.MoveInstanceAsync(request, options));
            return await JobStart.FollowAsync(
                call,
                reply,
                call.Value(detach),
                $"starts a failover of {Visible.Sanitize(call.NameOf(name))} to its standby"
            );
        });
        if (onProject is null)
        {
            return verb;
        }

        // The quorum comes first, because finding the project already needs a leader.
        var failOver = onProject(verb).Run!;
        return verb.WithAction(globals, async call =>
        {
            lost = call.Value(drill) ? null : await LostVoter.FindAsync(call);
            if (lost is not null)
            {
                await lost.RecoverAsync(call.Value(yes), call.Value(off), call.Value(recoveryKey));
            }

            return await failOver(call);
        });
    }

    /// <summary>Describes the data that will be lost by the failover, as far as that is known in advance.</summary>
    private static string Loss(Call call, string name, ExplainInstanceReply reply)
    {
        var (home, standby) = (reply.Instance?.Node ?? "", reply.Instance?.Standby);
        if (standby is { InSync: true } && reply.Instance!.Leased)
        {
            return $"{Visible.Sanitize(call.NameOf(name))} fails over to its standby on node {standby.Node}, which has every {(standby.Gated ? "confirmed" : "flushed")} write.";
        }

        var age = standby is { MomentMs: > 0 }
            ? "whose data is "
                + $"{Age.Format(Math.Max(0, call.Terminal.Clock.GetUtcNow().ToUnixTimeMilliseconds() - standby.MomentMs))} "
                + $"old, from {call.Output.Time(standby.MomentMs)}"
            : "whose age is unknown";
        if (standby is { Replaced: true })
        {
            age +=
                ". The standby predates the last restore, rollback, adopt or forget-data, so a failover brings back "
                + "the replaced data";
        }

        var machineWarning =
            home != "" && reply.Instance is { Leased: false }
                ? $" The machine of node {home} must be off, or both machines may accept writes. Confirm only when it is off."
                : "";
        return standby is null
            ? $"{Visible.Sanitize(call.NameOf(name))} has no standby to fail over to."
            : $"{Visible.Sanitize(call.NameOf(name))} fails over to its standby on node {standby.Node}, {age}. Later writes are "
                + $"lost.{machineWarning}";
    }
}
