using System.Text;
using System.Text.Json.Nodes;
using Pryvd.Cli.Client;
using Pryvd.Cli.Contexts;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;
using Pryvd.Specs.Units;

namespace Pryvd.Cli.Setup;

/// <summary>
/// Turns bare machines into nodes in four steps: check, confirm, install and join. Each step inspects the machines' current state
/// first, so the command can be repeated after any failure.
/// </summary>
internal sealed class MachineSetup(Call call, SetupOptions options) : IDisposable
{
    public const string RunAgain = "fix the problem and run the same command again; the setup continues where it stopped";

    private const int MaxPasswordAttempts = 3;

    private readonly IReadOnlyList<ContextAddress> _addresses = options.Addresses(call);
    private readonly IReadOnlyDictionary<ContextAddress, HostAndPort> _advertised = options.Advertised(call);
    private readonly IReadOnlyDictionary<ContextAddress, string> _dataDisks = options.DataDisks(call);
    private readonly List<RemoteMachine> _machines = [];
    private readonly List<NewNode> _nodes = [];
    private readonly List<string> _problems = [];
    private readonly Lock _printing = new();
    private IReadOnlyList<PackageFile> _packages = PackageFile.Find(call.Value(options.Packages) ?? []);
    private string? _sudoPassword;
    private SavedPackages? _saved;

    /// <summary>The machines that were inspected successfully, in command-line order.</summary>
    public IReadOnlyList<NewNode> Nodes => _nodes;

    public void AddProblem(string host, string problem) => _problems.Add($"{host}: {problem}");

    /// <summary>Falls back on the packages that were saved for a context, and saves those that get installed.</summary>
    public void UsePackagesOf(string context)
    {
        _saved = new SavedPackages(ContextFile.Read(call.Terminal), context);
        _packages = PackageFile.Find(call.Value(options.Packages) ?? [], _saved);
    }

    /// <summary>Logs in to the machines on the command line, and checks that they can become nodes.</summary>
    public Task SurveyAsync() => SurveyAsync(_addresses, machine => MachineChecks.Problems(machine, _packages));

    /// <summary>Logs in to each machine and checks it. Logins run one at a time, because each may prompt the user.</summary>
    public async Task SurveyAsync(IEnumerable<ContextAddress> addresses, Func<MachineSurvey, IEnumerable<string>> findProblems)
    {
        if (call.Value(options.SudoPasswordFile) is { } file)
        {
            _sudoPassword = await BoundedText.Secret(file, "password", call.Terminal, call.Stop);
        }

        foreach (var address in addresses)
        {
            var machine = new RemoteMachine(address, call.Terminal, call.Stop);
            _machines.Add(machine);
            try
            {
                var node = await SurveyAsync(machine);
                _nodes.Add(node);
                Report(machine.Host, $"found {node.Survey.System} on {node.Survey.Architecture}, named {node.Name}");
                foreach (var warning in MachineChecks.Warnings(node.Survey))
                {
                    Report(machine.Host, $"warning: {warning}");
                }

                _problems.AddRange(findProblems(node.Survey).Select(text => $"{machine.Host}: {text}"));
            }
            catch (CliException failure)
            {
                _problems.Add(failure.Message);
            }
        }

        foreach (var same in _nodes.GroupBy(node => node.Name).Where(same => same.Count() > 1))
        {
            AddProblem(
                string.Join(", ", same.Select(node => node.Machine.Host)),
                $"these machines are all named {same.Key}. Give each its own name with 'hostnamectl set-hostname NAME'."
            );
        }
    }

    /// <summary>Checks the programs that listen on a machine, and its firewall.</summary>
    public void CheckRequirements(NewNode node, NodeRequirements requirements)
    {
        foreach (var warning in PortChecks.Warnings(node.Survey, requirements))
        {
            Report(node.Machine.Host, $"warning: {warning}");
        }

        _problems.AddRange(PortChecks.Problems(node.Survey, requirements).Select(text => $"{node.Machine.Host}: {text}"));
    }

    /// <summary>Checks that the machines reach each other and the cluster, and chooses the address of each machine.</summary>
    /// <param name="members">The addresses of the cluster's running members, by name.</param>
    /// <param name="member">An existing cluster member from which to test the connections to the new machines, or null.</param>
    /// <param name="mayHide">Whether a new machine may open the connections that others cannot open to it.</param>
    /// <param name="hiddenMembers">The names of the members that do so.</param>
    public async Task CheckPortsAsync(
        IReadOnlyDictionary<string, HostAndPort> members,
        RemoteMachine? member = null,
        Func<NewNode, bool>? mayHide = null,
        IReadOnlyCollection<string>? hiddenMembers = null
    )
    {
        var candidates = _nodes.ToDictionary(node => node.Machine, node => PeerAddresses.Candidates(node, _nodes, members));
        var sources = _nodes.Select(node => node.Machine).Append(member).OfType<RemoteMachine>().ToList();
        List<HostAndPort> targets = [.. candidates.Values.SelectMany(addresses => addresses), .. members.Values];
        IReadOnlySet<HostAndPort>[] results = [];
        await PeerPortCheck.WhileListeningAsync(_nodes.Select(node => node.Machine), async () =>
            results = await Task.WhenAll(sources.Select(source => PeerPortCheck.ReachableAsync(source, targets)))
        );
        var reached = sources.Zip(results).ToDictionary();
        List<RemoteMachine> BlockedFrom(NewNode node, HostAndPort? address) =>
            sources.FindAll(source => source != node.Machine && (address is null || !reached[source].Contains(address)));
        _nodes.ForEach(node => node.Peer = candidates[node.Machine].MinBy(address => BlockedFrom(node, address).Count));
        foreach (var node in _nodes)
        {
            // The connections to the members are checked below.
            bool ConnectsTo(RemoteMachine source) =>
                source == member
                || _nodes.Find(other => other.Machine == source)!.Peer is { } peer && reached[node.Machine].Contains(peer);

            // An address that the operator gave is meant to work.
            var canHide = node.Requested is null && mayHide?.Invoke(node) == true;
            var all = BlockedFrom(node, node.Peer);
            node.HiddenFrom = [.. all.Select(source => source.Host)];
            if (all.Where(source => !canHide || !ConnectsTo(source)).Select(source => source.Host).ToList() is [_, ..] blocked)
            {
                var others = candidates[node.Machine].Where(address => address != node.Peer);
                var advice =
                    string.Concat(others.Select(address => $"{address} was also tried. "))
                    + $"If the machine has another address, as behind NAT, pass --advertise {node.Machine.Host}=ADDRESS.";
                AddPortProblem(node.Machine.Host, node.Peer, blocked, advice);
            }
        }

        foreach (var (name, address) in members)
        {
            var blocked = _nodes
                .Where(node => node.Name != name && !reached[node.Machine].Contains(address))
                .Where(node => node.HiddenFrom.Count > 0 || hiddenMembers?.Contains(name) != true)
                .Select(node => node.Machine.Host)
                .ToList();
            if (blocked.Count > 0)
            {
                var advice =
                    $"If {name} is behind NAT, set 'advertise' in its /etc/pryvd/pryvd.yaml to its public address, and restart pryvd.";
                AddPortProblem(name, address, blocked, advice);
            }
        }

        _problems.AddRange(await PathMtuCheck.FindProblemsAsync(_nodes, member));
    }

    /// <exception cref="CliException">A check has found a problem. The message lists all problems.</exception>
    public void RequireNoProblems()
    {
        if (_problems.Count > 0)
        {
            throw CliException.Failed(
                string.Join('\n', _problems),
                "nothing was changed; fix the problem and run the command again"
            );
        }
    }

    /// <summary>Shows what will be installed, asks for confirmation, and installs it on all machines in parallel.</summary>
    /// <param name="outcome">The last sentence of the confirmation prompt.</param>
    public async Task InstallAsync(string outcome, bool withNetwork = true)
    {
        var plans = _nodes.ToDictionary(
            node => node,
            node => InstallPlan.Create(node.Survey, _packages, !call.Value(options.NoEngine) && !node.IsWitness, withNetwork)
        );
        var unsupported = await Task.WhenAll(_nodes.Select(node => CheckProgramsAsync(node.Machine, plans[node])));
        _problems.AddRange(unsupported.SelectMany(problems => problems));
        RequireNoProblems();
        foreach (var node in _nodes.Where(node => node.HiddenFrom.Count > 0))
        {
            Report(node.Machine.Host, $"accepts no connection from {Lines.Names(node.HiddenFrom)}, so it opens them itself");
        }

        var addresses = _nodes
            .Where(node => node.MustAdvertise)
            .Select(node => $"{node.Machine.Host} gets the setting 'advertise: {node.Peer}' in /etc/pryvd/pryvd.yaml.");
        var installs = _nodes
            .Where(node => plans[node].Names.Any())
            .GroupBy(node => string.Join(", ", plans[node].Names), node => node.Machine.Host)
            .Select(same => $"To install on {Lines.Names([.. same])}: {same.Key}.");
        var accounts = _nodes
            .Where(node => node.Machine.UsesSudo)
            .GroupBy(node => node.User, node => node.Machine.Host)
            .Select(same =>
                $"On {Lines.Names([.. same])}, {same.Key} is added to the Unix group pryvd, whose members can control the "
                + "cluster."
            );
        var disks = _nodes
            .Where(node => DataDiskSetup.IsDue(node.Survey))
            .Select(node => $"{node.Machine.Host} keeps its data in {node.Survey.DataDisk}/pryvd, mounted at /var/lib/pryvd.");
        await Question.Confirm(
            call,
            call.Value(options.Yes),
            string.Join('\n', [.. installs, .. disks, .. accounts, .. addresses, outcome])
        );

        var errors = await Task.WhenAll(_nodes.Select(node => TryInstallAsync(node, plans[node])));
        var installed = _nodes.Where((_, index) => errors[index] is null).Select(node => plans[node].Pryvd);
        _saved?.Add(installed.OfType<PackageFile>());
        if (errors.Any(error => error is not null))
        {
            throw CliException.Failed(string.Join('\n', errors.OfType<string>()), RunAgain);
        }
    }

    public async Task JoinAsync(NewNode node, IEnumerable<HostAndPort> peers, string token)
    {
        Report(node.Machine.Host, "joining the cluster");
        var addresses = string.Join(' ', peers.Select(peer => ShellQuote.Quote(peer.ToString())));
        using var input = new MemoryStream(Encoding.UTF8.GetBytes(token));
        await node.Machine.RunAsync("join the cluster", $"pryvd join {addresses} --token-file - --timeout 2m", input);
    }

    /// <summary>Prints a line of progress. With JSON output, progress goes to standard error.</summary>
    public void Report(string host, string text)
    {
        lock (_printing)
        {
            (call.Output.IsJson ? call.Terminal.Error : call.Terminal.Out).WriteLine(Visible.Sanitize($"{host}: {text}"));
        }
    }

    /// <summary>Adds the new machines' ssh addresses to the nodes saved for this cluster.</summary>
    public KnownNodes AddLogins(KnownNodes known) =>
        known with
        {
            Logins = known.Logins.SetItems(_nodes.Select(node => KeyValuePair.Create(node.Name, $"{node.Machine.Address}"))),
        };

    public JsonArray NodesJson() =>
        JsonText.Array(_nodes, node => new JsonObject { ["name"] = node.Name, ["ssh"] = node.Machine.Address.ToString() });

    public void Dispose() => _machines.ForEach(machine => machine.Dispose());

    private void AddPortProblem(string host, HostAndPort? address, List<string> blocked, string advice) =>
        AddProblem(
            host,
            address is null
                ? $"the machine has no IP address that {Lines.Names(blocked)} can reach. {advice}"
                : $"{address} cannot be reached from {Lines.Names(blocked)}. Open TCP port {address.Port} between the machines, "
                    + $"in their firewalls and at the provider. {advice}"
        );

    private async Task<NewNode> SurveyAsync(RemoteMachine machine)
    {
        // The third word of SSH_CONNECTION is the address at which ssh reached the machine. The script reads it without sudo,
        // because sudo removes the variable.
        const string script = "id -u; id -un; echo \"${SSH_CONNECTION:-}\" | cut -d' ' -f3";
        var login = (await machine.RunAsync("log in with ssh", script)).Split('\n');
        if (login is not [var id, var user, var address, ..])
        {
            throw CliException.Failed($"{machine.Host}: ssh connects, but the account cannot run commands.");
        }

        if (id != "0")
        {
            await BecomeRootAsync(machine, user);
        }

        var disk = DataDiskSetup.SurveyScript(_dataDisks.GetValueOrDefault(machine.Address, ""));
        var output = await machine.RunAsync("inspect the machine", $"{MachineSurvey.Script}\n{disk}");
        return new NewNode(
            machine,
            user,
            new MachineSurvey($"{output}\nlogin_address={address}", call.Terminal.Clock.GetUtcNow())
        )
        {
            Requested = _advertised.GetValueOrDefault(machine.Address),
            IsWitness = machine.Address == options.WitnessAddress(call),
            SshAddresses = await machine.ResolveAsync(),
        };
    }

    private async Task<IEnumerable<string>> CheckProgramsAsync(RemoteMachine machine, InstallPlan plan)
    {
        Report(machine.Host, "checking the available packages; this waits while another program uses the package manager");
        var preflight = new ProgramPreflight(plan.Required);
        var output = await machine.RunAsync("check the available packages", preflight.Script);
        return preflight.Problems(output).Select(problem => $"{machine.Host}: {problem}");
    }

    private async Task BecomeRootAsync(RemoteMachine machine, string user)
    {
        if ((await machine.TryRunAsync("command -v sudo")).ExitCode != 0)
        {
            throw CliException.Failed($"{machine.Host}: {user} is not root, and sudo is not installed. Log in as root.");
        }

        machine.UsesSudo = true;
        var result = await machine.TryRunAsync("true");
        if (result.ExitCode != 0 && _sudoPassword is not null)
        {
            machine.SudoPassword = _sudoPassword;
            result = await machine.TryRunAsync("true");
        }

        for (var attempt = 0; result.ExitCode != 0 && call.Terminal.CanPrompt && attempt < MaxPasswordAttempts; attempt++)
        {
            _sudoPassword = SudoPassword.Ask(call.Terminal, $"{user}@{machine.Host}");
            machine.SudoPassword = _sudoPassword;
            result = await machine.TryRunAsync("true");
        }

        if (result.ExitCode != 0)
        {
            var advice = _sudoPassword is null ? "\n  Run the command in a terminal, or pass --sudo-password-file." : "";
            throw CliException.Failed($"{machine.Host}: {user} cannot use sudo: {result.Error}{advice}");
        }
    }

    /// <summary>
    /// Installs the software on one machine. Returns an error instead of throwing, so that the other machines finish and all
    /// errors are reported.
    /// </summary>
    private async Task<string?> TryInstallAsync(NewNode node, InstallPlan plan)
    {
        try
        {
            if (DataDiskSetup.IsDue(node.Survey))
            {
                Report(node.Machine.Host, $"mounting {node.Survey.DataDisk}/pryvd");
                await DataDiskSetup.MountAsync(node.Machine, node.Survey.DataDisk);
            }

            await plan.RunAsync(node.Machine, node.User, step => Report(node.Machine.Host, step), call.Stop);
            if (node.MustAdvertise)
            {
                Report(node.Machine.Host, $"advertising {node.Peer}");
                await PeerAddresses.AdvertiseAsync(node);
            }

            Report(node.Machine.Host, "pryvd is running");
            return null;
        }
        catch (CliException failure)
        {
            return failure.Message;
        }
    }
}
