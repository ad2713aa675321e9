using System.CommandLine;
using Pryvd.Cli.Client;
using Pryvd.Cli.Contexts;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Setup;

/// <summary>The arguments of the commands that install pryvd over ssh.</summary>
internal sealed class SetupOptions
{
    public Argument<string[]> Machines { get; } =
        new("MACHINE")
        {
            Description = "[USER@]HOST[:PORT], as for ssh; the user must be root or be able to use sudo",
            Arity = ArgumentArity.OneOrMore,
        };

    public Option<string[]> Packages { get; } =
        new("--package")
        {
            Description =
                "The pryvd package (.deb or .rpm); may be repeated [default: the newest in the current folder or in ./out, "
                + "or else the one last installed through this context]",
            HelpName = "FILE",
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
        return
            addresses.CountBy(address => (address.Host, address.Port)).FirstOrDefault(same => same.Value > 1).Key.Host
                is { } twice
            ? throw CliException.Usage($"{twice} is given twice.")
            : addresses;
    }

    private static ContextAddress Parse(string text) =>
        ContextAddress.Parse(text.StartsWith("ssh://", StringComparison.Ordinal) ? text : "ssh://" + text)
        ?? throw CliException.Usage($"'{Visible.Sanitize(text)}' is not a valid machine; write it as root@n1.example.");
}
