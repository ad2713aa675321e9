using System.CommandLine;
using System.Text.Json.Nodes;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Cli.Recovery;
using Pryvd.Model.Alerts;

namespace Pryvd.Cli.Client;

/// <summary>
/// The first half of 'pryvd failover' on two machines whose voter is lost: the other one continues as the only member. With more
/// members, only a person can choose the survivor with the newest log.
/// </summary>
/// <param name="knownLossMs">The time of the latest loss that was reported before the recovery, or 0.</param>
internal sealed class LostVoter(Call call, string name, string survivor, long knownLossMs)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>The name of the lost node.</summary>
    public string Name => name;

    public static Option<string> RecoveryKeyOption() =>
        new("--recovery-key")
        {
            Description =
                "For two machines whose voter is lost: the file with the recovery key [default: the recovery file on this computer]",
            HelpName = "FILE",
        };

    /// <summary>Returns null unless the connected node is the second of two members, and has lost its voter.</summary>
    public static async Task<LostVoter?> FindAsync(Call call)
    {
        var status = await StatusAsync(call);
        if (status.Members.Where(member => member.Name != status.Node).ToList() is not [{ Role: "voter" } voter])
        {
            return null;
        }

        if (status.Quorum)
        {
            // The voter may have been switched off a moment ago. A confirmed read finds that out.
            try
            {
                await call.Read(options => call.Daemon.Nodes.ListNodesAsync(new ListNodesRequest(), options));
                return null;
            }
            catch (RpcException failure) when (failure.StatusCode is StatusCode.Unavailable or StatusCode.DeadlineExceeded)
            {
                status = await StatusAsync(call);
            }
        }

        return !status.Quorum && LostQuorum.MayNeedRecovery(status)
            ? new LostVoter(call, voter.Name, status.Node, LossesIn(status).Select(loss => loss.SinceMs).DefaultIfEmpty().Max())
            : null;
    }

    /// <summary>Asks whether the machine is off, recovers the quorum, and waits until the new leader counts the machine as dead.</summary>
    /// <exception cref="CliException">The user has not confirmed that the machine is off.</exception>
    public async Task RecoverAsync(bool yes, bool isMachineOff, string? keyFile)
    {
        var question =
            $"{name}, the only voter, does not answer, so {survivor} must continue as the cluster's only member. The machine of "
            + $"{name} must be off, or both machines may accept writes. Changes that only {name} has are lost, including any writes that it confirmed after their last contact.";
        if (yes && !isMachineOff)
        {
            throw CliException.Usage(Visible.Sanitize(question), "switch that machine off, and add --machine-off");
        }

        var key = keyFile is null
            ? (await RecoveryFileUpdate.FindAsync(call))?.Key
            : await BoundedText.Secret(keyFile, "recovery key", call.Terminal, call.Stop);
        var request = new RecoverRequest { RecoveryKey = key ?? "" };

        // The first call changes nothing. It fails if the voter answers after all, or if the key is missing.
        await call.Once(options => call.Daemon.Raft.RecoverAsync(request, options));
        await Question.Confirm(call, yes, $"{question} Confirm only when it is off.");
        request.Confirm = true;
        await call.Once(options => call.Daemon.Raft.RecoverAsync(request, options), call.LongTimeout);
        Report.Note(
            call.Terminal,
            Visible.Sanitize(
                $"{survivor} is now the only voter. Other projects that ran on {name} may need a 'pryvd failover' of their "
                    + $"own; 'pryvd status' lists them. When {name} reaches {survivor} again, it stops its projects, keeps their "
                    + "data, and rejoins."
            )
        );
        await UntilAsync($"{name} counts as dead", async () =>
        {
            var nodes = await call.Read(options => call.Daemon.Nodes.ListNodesAsync(new ListNodesRequest(), options));
            return nodes.Nodes.All(node => node.Name != name || node.State is "dead" or "decommissioned");
        });
    }

    /// <summary>Waits for an instance that needs no failover: it already is on the survivor, or starts there by itself.</summary>
    public async Task<int> AwaitServingAsync(string id)
    {
        var instance = new Instance();
        await UntilAsync($"{call.NameOf(id)} runs on {survivor}", async () =>
        {
            var request = new ExplainInstanceRequest { Instance = id };
            instance = (await call.Read(options => call.Daemon.Components.ExplainInstanceAsync(request, options))).Instance;
            return instance.Node != name && instance.Missing.Length == 0;
        });

        // No job was followed, so only the alerts say what the failovers may have lost.
        var status = await StatusAsync(call);
        var losses = LossesIn(status).Where(loss => loss.SinceMs > knownLossMs).Select(loss => loss.Text).ToList();
        call.Output.Print(
            new JsonObject
            {
                ["instance"] = id,
                ["node"] = instance.Node,
                ["losses"] = JsonText.Array(losses, text => JsonValue.Create(text)),
            },
            [.. losses.Prepend($"{call.NameOf(id)} runs on {instance.Node}.").Select(line => Visible.Sanitize(line))]
        );
        return ExitCode.Done;
    }

    private static Task<StatusReply> StatusAsync(Call call) =>
        call.Once(options => call.Daemon.Cluster.GetStatusAsync(new StatusRequest(), options));

    private static IEnumerable<Need> LossesIn(StatusReply status) =>
        status.Needs.Where(alert => alert.Code == AlertCode.WritesLost.Name);

    private async Task UntilAsync(string condition, Func<Task<bool>> holds)
    {
        var (clock, start) = (call.Terminal.Clock, call.Terminal.Clock.GetTimestamp());
        while (!await holds())
        {
            if (clock.GetElapsedTime(start) > call.LongTimeout)
            {
                throw CliException.Failed(
                    Visible.Sanitize($"The cluster has its quorum again, but the wait until {condition} has timed out."),
                    "'pryvd status' shows why"
                );
            }

            await Task.Delay(PollInterval, clock, call.Stop);
        }
    }
}
