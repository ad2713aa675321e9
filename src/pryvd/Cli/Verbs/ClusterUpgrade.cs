using System.CommandLine;
using System.Text.Json.Nodes;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Cli.Setup;

namespace Pryvd.Cli.Verbs;

internal static class ClusterUpgrade
{
    public static Verb Create(GlobalOptions globals)
    {
        var options = new SetupOptions();
        options.Machines.Arity = ArgumentArity.ZeroOrMore;
        options.Machines.Description += " [default: all nodes]";
        options.Packages.Description =
            "The new package (.deb or .rpm); may be repeated [default: the newest in the current folder or in ./out, "
            + "or else the one that came with this client]";
        var ignore = new Option<string[]>("--ignore")
        {
            Description = "Continue even if this component is not healthy; may be repeated",
            HelpName = "COMPONENT",
        };
        var force = NodeOperation.Force();
        return new Verb(
            "upgrade",
            "Install a new pryvd package on one node at a time; stops at the first problem and can be run again",
            "pryvd cluster upgrade",
            "pryvd cluster upgrade root@n3 --package pryvd.deb --yes"
        )
        {
            options.Machines,
            options.Packages,
            ignore,
            force,
            options.SudoPasswordFile,
            options.Yes,
        }.WithAction(globals, async call =>
        {
            using var setup = new MachineSetup(call, options);
            var upgrader = new ClusterUpgrader(call, setup, options, call.Value(ignore) ?? [], call.Value(force));
            var (upgraded, snapshot) = await upgrader.RunAsync();

            call.AffectsRecoveryFile = true;
            call.Output.Print(
                new JsonObject { ["upgraded"] = JsonText.Array(upgraded, name => name), ["snapshot"] = snapshot },
                upgraded.Count == 0
                    ? "The nodes already run this package."
                    : $"Upgraded {Lines.Names(upgraded)}. Each guard keeps its version until its machine reboots: 'pryvd node roll --reboot'."
            );
            foreach (var note in UpgradeChecks.OutdatedMirrors(upgrader.Components, upgraded))
            {
                Report.Note(call.Terminal, note);
            }
        });
    }
}
