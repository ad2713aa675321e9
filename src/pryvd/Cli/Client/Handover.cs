using Pryv.V1;
using Pryvd.Cli.Formatting;

namespace Pryvd.Cli.Client;

/// <summary>The two forms of 'pryvd failover' that lose nothing: a move off a working machine, and a switchover of replicas.</summary>
/// <param name="to">The node that takes over, or empty for the best one.</param>
internal sealed class Handover(Call call, Instance instance, string to, string cause, bool detach)
{
    public bool IsMachineWorking => instance.Node != "" && instance.State is not (ComponentFormatter.Unknown or "data_lost");

    public async Task<int> MoveAsync(bool yes)
    {
        var node = to.Length > 0 ? to : instance.Standby?.Node ?? "another node";
        await Question.Confirm(
            call,
            yes,
            $"{instance.Node} works, so {call.NameOf(instance.Id)} moves to {node} with all its data, and restarts there. Nothing is lost."
        );
        var request = new MoveInstanceRequest
        {
            Instance = instance.Id,
            To = to,
            Cause = cause,
        };
        var reply = await call.Write(request, options => call.Daemon.Jobs.MoveInstanceAsync(request, options));
        return await JobStart.FollowAsync(call, reply, detach, $"moves {Visible.Sanitize(call.NameOf(instance.Id))}");
    }

    public async Task<int> SwitchOverAsync(bool acceptLoss, bool force)
    {
        var request = new SwitchOverRequest
        {
            Instance = instance.Id,
            To = to,
            AcceptLoss = acceptLoss,
            Force = force,
            Cause = cause,
        };
        var reply = await call.Write(request, options => call.Daemon.Jobs.SwitchOverAsync(request, options));
        return await JobStart.FollowAsync(
            call,
            reply,
            detach,
            $"switches {Visible.Sanitize(call.NameOf(instance.Id))} to another primary"
        );
    }
}
