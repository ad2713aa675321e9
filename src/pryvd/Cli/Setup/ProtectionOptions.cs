using System.CommandLine;
using Pryvd.Backup;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;
using Pryvd.Model.Receivers;

namespace Pryvd.Cli.Setup;

/// <summary>The options with which 'cluster create' also sets up HTTPS, backups and a receiver for alerts.</summary>
internal sealed class ProtectionOptions
{
    private readonly ReceiverOptions _mail = new();

    private readonly Option<string> _https = new("--https")
    {
        Description = "Run 'https enable' with this contact address for the certificate authority",
        HelpName = "EMAIL",
    };

    private readonly Option<string> _server = new("--https-server") { Description = "Its option --server", HelpName = "URL" };

    private readonly Option<string> _serverCa = new("--https-server-ca")
    {
        Description = "Its option --server-ca",
        HelpName = "FILE",
    };

    private readonly Option<ProxyPorts?> _proxyPorts = ProxyPortsOption.Create();

    private readonly Option<string> _backups = new("--backups")
    {
        Description = "Run 'backup setup' with this location",
        HelpName = "LOCATION",
    };

    private readonly Option<string[]> _backupEnvironment = new("--backup-env")
    {
        Description = "Its option --env, such as AWS_ACCESS_KEY_ID=@FILE; may be repeated",
        HelpName = "NAME=VALUE",
        Validators = { result => Flags.CheckPairs(result) },
    };

    private readonly Option<string> _notify = new("--notify")
    {
        Description = "Send alerts to this mail address or URL of a webhook, as 'notify add --name ops' does",
        HelpName = "ADDRESS",
    };

    public IEnumerable<Option> All =>
        [
            _https,
            _server,
            _serverCa,
            _proxyPorts,
            _backups,
            _backupEnvironment,
            _notify,
            _mail.Server,
            _mail.User,
            _mail.PasswordFile,
        ];

    /// <summary>Checks the options, and returns the commands that carry them out. Each command can be repeated.</summary>
    public async Task<List<string[]>> ReadCommandsAsync(Call call)
    {
        Require(call, _https, (call.Value(_server) ?? call.Value(_serverCa)) is not null, "--https-server and --https-server-ca");
        Require(call, _https, call.Value(_proxyPorts) is not null, ProxyPortsOption.Name);
        Require(call, _backups, call.Value(_backupEnvironment) is [_, ..], "--backup-env");
        Require(call, _notify, _mail.HasMailOptions(call), "--smtp");
        List<string[]> commands = [];
        if (call.Value(_notify) is { } address)
        {
            var (_, json) = await _mail.ReadAsync(call, address);
            commands.Add(["var", "set", $"{ReceiverSetting.Prefix}ops={json}"]);
        }

        if (call.Value(_https) is { } email)
        {
            commands.Add([
                "https",
                "enable",
                email,
                .. Repeat("--server", [call.Value(_server)]),
                .. Repeat("--server-ca", [call.Value(_serverCa)]),
                .. Repeat(ProxyPortsOption.Name, [call.Value(_proxyPorts)?.ToString()]),
            ]);
        }

        if (call.Value(_backups) is { } location)
        {
            commands.Add(
                BackupLocations.Validate(location) is { } error
                    ? throw CliException.Usage(error)
                    : ["backup", "setup", location, .. Repeat("--env", call.Value(_backupEnvironment) ?? [])]
            );
        }

        return commands;
    }

    /// <summary>Returns the ports on which the proxy will listen.</summary>
    public IReadOnlyList<int> PortsOfProxy(Call call) =>
        call.Value(_https) is null ? [] : (call.Value(_proxyPorts) ?? ProxyPorts.Default).All;

    /// <summary>Returns the steps that remain until a site is protected, each as one command.</summary>
    public IEnumerable<string> NextSteps(Call call, bool canFailOver)
    {
        (bool IsDue, string Command, string Purpose)[] steps =
        [
            (call.Value(_https) is null, "pryvd https enable EMAIL", "serve host names over HTTPS"),
            (call.Value(_backups) is null, "pryvd backup setup LOCATION", "make backups"),
            (call.Value(_notify) is null, "pryvd notify add ADDRESS", "send alerts to a mail address or a webhook"),
            (canFailOver, "pryvd dns enable NAME", "let host names follow the machines that work"),
            (true, "pryvd maintenance set DAY TIME", "install security updates every week"),
            (true, "pryvd up", "deploy the project in the current folder"),
        ];
        return steps.Where(step => step.IsDue).Select(step => $"  {step.Command, -32}# {step.Purpose}").Prepend("Next steps:");
    }

    private static IEnumerable<string> Repeat(string option, IEnumerable<string?> values) =>
        values.OfType<string>().Select(value => $"{option}={value}");

    private static void Require(Call call, Option<string> option, bool hasDependents, string dependents)
    {
        if (hasDependents && call.Value(option) is null)
        {
            throw CliException.Usage($"{dependents} can only be used with {option.Name}.");
        }
    }
}
