using System.CommandLine;
using System.Net;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;
using Pryvd.Model.Networking;

namespace Pryvd.Cli.Verbs;

internal static class DnsEnable
{
    public static Verb Create(GlobalOptions globals)
    {
        var name = new Argument<string>("NAME") { Description = "A new name below your domain, which you delegate to the nodes" };
        var yes = Flags.Yes();
        return new Verb(
            "enable",
            "Answer for a name with the addresses of the machines that work",
            "pryvd dns enable prod.example.com"
        )
        {
            name,
            yes,
        }.WithAction(globals, async call =>
        {
            var zone = call.Value(name).TrimEnd('.').ToLowerInvariant();
            if (PublicZone.Validate(zone) is { } error)
            {
                throw CliException.Usage(Visible.Sanitize(error));
            }

            var before = await DelegatedName.ReadAsync(call, checkEnable: true);
            var file = new ComponentFile { Name = FrontDoorFile.DnsName, Yaml = FrontDoorFile.Read(PublicZone.Component) };
            var planRequest = new PlanComponentsRequest { Files = { file } };
            var plan = await call.Read(options => call.Daemon.Components.PlanComponentsAsync(planRequest, options));
            if (before.Zone.Length == 0 && plan.Components.Any(diff => diff.Change == "changed"))
            {
                throw new CliException(
                    ExitCode.Conflict,
                    $"Another component is named {PublicZone.Component}.",
                    "delete it first"
                );
            }

            await FrontDoorState.RequireProgramsAsync(call, [Prerequisite.Gdnsd, Prerequisite.Curl, Prerequisite.Ip]);
            var replaced = before.Zone.Length > 0 && before.Zone != zone ? $" {before.Zone} stops resolving." : "";
            await Question.Confirm(
                call,
                call.Value(yes),
                $"The nodes will answer for {zone} on port 53. gdnsd is installed where it is missing.{replaced}"
            );
            var setting = new VarAssignment { Key = PublicZone.Key, Json = JsonValue.Create(zone).ToJsonString() };
            await VarSet.Send(call, new SetVarsRequest { Scope = ScopeText.Default, Vars = { setting } });
            var request = new ApplyComponentsRequest { Files = { file }, SeenVersions = { plan.Versions } };
            var reply = await call.Write(request, options => call.Daemon.Components.ApplyComponentsAsync(request, options));
            await new HealthyWait(call).Run(new Dictionary<string, long> { [PublicZone.Component] = reply.Versions[0] });

            var (after, aliases) = (await DelegatedName.ReadAsync(call), await DelegatedName.AliasesAsync(call, zone));
            call.Output.Print(
                DelegatedName.ToJson(after, aliases),
                [$"The nodes answer for {zone}. Open port 53 for UDP and TCP.", .. DelegatedName.Instructions(after, aliases)]
            );
            if (after.Nodes.FirstOrDefault(node => node.ParentRecords.Count > 0 && node.Addresses.Any(IsPrivate)) is { } hidden)
            {
                Report.Note(
                    call.Terminal,
                    $"{hidden.Node} has a private address. For visitors from the internet, run 'pryvd node tag {hidden.Node} {PublicNode.Ipv4Tag}=ADDRESS' for each such node, and then 'pryvd dns status'."
                );
            }
        });
    }

    private static bool IsPrivate(string address) =>
        new[] { "10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "127.0.0.0/8", "fc00::/7" }.Any(network =>
            IPNetwork.Parse(network).Contains(IPAddress.Parse(address))
        );
}
