using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Calling;
using Pryvd.Cli.Parsing;
using Pryvd.Cli.Printing;
using Pryvd.Model;

namespace Pryvd.Cli.Verbs;

internal static class ComponentFailover
{
    public static Verb Create(Kit kit)
    {
        var (instance, yes) = (ComponentArguments.Instance(), Flags.Yes());
        var off = new Option<bool>("--machine-off") { Description = "The machine that had it is switched off for certain. Needed with --yes where that machine may still run it" };
        var cause = NodeOperation.Cause();
        var detach = JobStart.Detach();
        return new Verb(
            "failover", "Let an instance whose machine is gone go on with its standby. What it wrote since that copy is lost",
            "pryvd component failover core/0", "pryvd component failover core/0 --machine-off --yes") { instance, yes, off, cause, detach }
        .Does(kit, async call =>
        {
            var name = call.Value(instance);
            await Question.Confirm(call, call.Value(yes), await Loss(call, name));
            var request = new MoveInstanceRequest { Instance = name, FromStandby = true, MachineOff = call.Value(off) || !call.Value(yes), Cause = call.Value(cause) ?? "" };
            var reply = await call.Write(request, options => call.Daemon.Jobs.MoveInstanceAsync(request, options));
            return await JobStart.FollowAsync(call, reply, call.Value(detach), $"lets {Visible.Of(name)} go on with its standby");
        });
    }

    /// <summary>What is given up, as far as it is known now.</summary>
    private static async Task<string> Loss(Call call, string name)
    {
        var reply = await call.Read(options => call.Daemon.Components.ExplainInstanceAsync(new ExplainInstanceRequest { Instance = name }, options));
        var (home, standby) = (reply.Instance?.Node ?? "", reply.Instance?.Standby);
        var age = standby is { MomentMs: > 0 } ? $"whose data is {Age.Of(Math.Max(0, call.Terminal.Clock.GetUtcNow().ToUnixTimeMilliseconds() - standby.MomentMs))} old, of {call.Output.Time(standby.MomentMs)}" : "of which nobody knows how old it is";
        if (standby is { Replaced: true })
        {
            age += ". That copy is from before the data was replaced by a restore, rollback, adopt or forget-data, "
                + "so the replaced data comes back";
        }

        return standby is null ? $"{Visible.Of(name)} has no standby that it could go on with."
            : $"{Visible.Of(name)} goes on with its standby on node {standby.Node}, {age}. What it wrote since is lost.{(home != "" && reply.Instance is { Leased: false } ? $" The machine of node {home} must be off, or both may write: say yes only when it is." : "")}";
    }
}
