using System.CommandLine;
using System.Text.RegularExpressions;
using Pryvd.Cli.Client;
using Pryvd.Cli.Contexts;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Guard;
using Pryvd.Hosting;

namespace Pryvd.Cli.Setup;

/// <summary>The arguments of the commands that install pryvd over ssh.</summary>
internal sealed partial class SetupOptions
{
    public Argument<string[]> Machines { get; } =
        new("MACHINE")
        {
            Description = "[USER@]HOST[:PORT], as for ssh; the user must be root or be able to use sudo",
            Arity = ArgumentArity.OneOrMore,
        };

    public Option<string> Witness { get; } =
        new("--witness")
        {
            Description =
                "A further machine that only votes, so that two machines fail over by themselves; it needs no open port",
            HelpName = "MACHINE",
        };

    public Option<string[]> Packages { get; } =
        new("--package")
        {
            Description =
                "The pryvd package (.deb or .rpm); may be repeated [default: the newest in the current folder or in ./out, "
                + "or else the one last installed through this context, or else the one that came with this client]",
            HelpName = "FILE",
        };

    public Option<string[]> Advertise { get; } =
        new("--advertise")
        {
            Description =
                "The address at which the other nodes reach a machine; may be repeated [default: one of the machine's own "
                + "addresses, or else the one that ssh uses]",
            HelpName = "HOST=ADDRESS",
        };

    public Option<string[]> DataDisk { get; } =
        new("--data-disk")
        {
            Description =
                "The mount point of a disk that keeps the node's data, on all machines or on one; may be repeated. A node "
                + "starts nothing while that disk is missing",
            HelpName = "[HOST=]FOLDER",
        };

    public Option<bool> NoEngine { get; } =
        new("--no-engine") { Description = "Do not install podman on machines that have no container engine" };

    public Option<string> SudoPasswordFile { get; } =
        new("--sudo-password-file")
        {
            Description = "File with the password for sudo, or - for standard input [default: ask if sudo needs one]",
            HelpName = "FILE",
        };

    public Option<bool> Yes { get; } = Flags.Yes();

    /// <exception cref="CliException">An address is invalid or is given twice.</exception>
    public IReadOnlyList<ContextAddress> Addresses(Call call)
    {
        var addresses = (call.Optional<string[]>(Machines!) ?? []).Select(Parse).ToList();
        if (WitnessAddress(call) is { } witness)
        {
            addresses.Add(
                addresses.Count >= 2
                    ? witness
                    : throw CliException.Usage(
                        "A witness needs at least two other machines, because it cannot take over their projects.",
                        "write 'pryvd cluster create prod root@n1 root@n2 --witness root@n3'"
                    )
            );
        }

        return
            addresses.CountBy(address => (address.Host, address.Port)).FirstOrDefault(same => same.Value > 1).Key.Host
                is { } twice
            ? throw CliException.Usage($"{twice} is given twice.")
            : addresses;
    }

    public ContextAddress? WitnessAddress(Call call) => call.Value(Witness) is { } text ? Parse(text) : null;

    /// <summary>Returns the addresses of <see cref="Advertise"/> by machine.</summary>
    /// <exception cref="CliException">A value is invalid, or does not name exactly one of the machines.</exception>
    public IReadOnlyDictionary<ContextAddress, HostAndPort> Advertised(Call call)
    {
        var found = new Dictionary<ContextAddress, HostAndPort>();
        foreach (var text in call.Value(Advertise) ?? [])
        {
            var pair = text.Split('=');
            var address = pair.Length == 2 ? HostAndPort.Parse(pair[1], DaemonOptions.DefaultPeerPort) : null;
            var machines = MachinesNamed(call, pair[0]);
            if (address is null || machines.Count != 1 || !found.TryAdd(machines[0], address))
            {
                throw CliException.Usage(
                    $"--advertise {Visible.Sanitize(text)} must give one address to one of the machines.",
                    "for the machine root@n1, write --advertise n1=203.0.113.5"
                );
            }
        }

        return found;
    }

    /// <summary>Returns the mount points of <see cref="DataDisk"/> by machine.</summary>
    /// <exception cref="CliException">A value is invalid, names none of the machines, or gives one a second disk.</exception>
    public IReadOnlyDictionary<ContextAddress, string> DataDisks(Call call)
    {
        var found = new Dictionary<ContextAddress, string>();
        foreach (var text in call.Value(DataDisk) ?? [])
        {
            var pair = text.Split('=', 2);
            var folder = pair[^1].TrimEnd('/');
            var machines = pair.Length == 2 ? MachinesNamed(call, pair[0]) : [.. Addresses(call)];
            var isInDataFolder = $"{folder}/".StartsWith($"{GuardOptions.DefaultDataDir}/", StringComparison.Ordinal);
            var isValid = PlainPath().IsMatch(folder) && !isInDataFolder && machines.Count > 0;
            if (!isValid || !machines.TrueForAll(machine => found.TryAdd(machine, folder)))
            {
                throw CliException.Usage(
                    $"--data-disk {Visible.Sanitize(text)} must give the machines one mount point each, outside "
                        + $"{GuardOptions.DefaultDataDir}, with only letters, digits and '._-' in its names.",
                    "write --data-disk /mnt/data, or for the machine root@n1 alone, --data-disk n1=/mnt/data"
                );
            }
        }

        return found;
    }

    private List<ContextAddress> MachinesNamed(Call call, string name) =>
        [.. Addresses(call).Where(machine => name == machine.Host || name == $"{machine.Host}:{machine.Port}")];

    [GeneratedRegex(@"\A(/[A-Za-z0-9_][A-Za-z0-9._-]*)+\z")]
    private static partial Regex PlainPath();

    private static ContextAddress Parse(string text) =>
        ContextAddress.Parse(text.StartsWith("ssh://", StringComparison.Ordinal) ? text : "ssh://" + text)
        ?? throw CliException.Usage($"'{Visible.Sanitize(text)}' is not a valid machine; write it as root@n1.example.");
}
