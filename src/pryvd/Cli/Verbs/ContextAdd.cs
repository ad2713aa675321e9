using System.CommandLine;
using System.Text.Json.Nodes;
using Pryvd.Cli.Contexts;
using Pryvd.Cli.Parsing;
using Pryvd.Cli.Printing;
using Pryvd.Model;

namespace Pryvd.Cli.Verbs;

internal static class ContextAdd
{
    public static Verb Create(Kit kit)
    {
        var name = new Argument<string>("NAME") { Description = "Local name for the cluster" };
        var address = new Argument<string>("ADDRESS") { Description = $"One of its nodes: {ContextAddress.Forms}" };
        return new Verb("add", "Save the address of a cluster under a name", "pryvd context add prod ssh://root@n1.example", "pryvd context add test /tmp/pryvd-dev/n1/pryvd.sock") { name, address }
        .Does(kit, call =>
        {
            var (called, at) = (call.Value(name), call.Value(address));
            if (!Names.IsName(called) || called == ContextFile.Default)
            {
                throw CliException.Usage($"'{Visible.Of(called)}' cannot be the name of a context; use letters, digits and '._-', and not '{ContextFile.Default}', which is the daemon of this machine.");
            }

            if (ContextAddress.Parse(at) is null)
            {
                throw CliException.Usage($"'{Visible.Of(at)}' is not a valid address; use {ContextAddress.Forms}.");
            }

            var file = ContextFile.Read(call.Terminal);
            if (file.Addresses.TryGetValue(called, out var former) && former != at)
            {
                throw new CliException(ExitCode.Conflict, $"The context '{called}' already exists, with the address {former}.", $"'pryvd context remove {called}' removes it");
            }

            file.Addresses[called] = at;
            file.Write();
            call.Output.Print(new JsonObject { ["name"] = called, ["address"] = at }, $"'pryvd context use {called}' sends commands to {at} from now on; '--context {called}' does so for a single command.");
            return Task.CompletedTask;
        });
    }
}
