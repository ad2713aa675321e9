using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Components;
using Pryvd.Specs;

namespace Pryvd.Cli.Verbs;

internal static class ComponentExport
{
    public static Verb Create(GlobalOptions globals)
    {
        var names = new Argument<string[]>("COMPONENT") { Description = "Names of components", Arity = ArgumentArity.OneOrMore };
        var stale = Flags.Stale();
        return new Verb(
            "export",
            "Print the component file of a running component, in a form that can be applied again",
            "pryvd component export core > core.yaml",
            "pryvd component export core registry > all.yaml"
        )
        {
            names,
            stale,
        }.WithAction(globals, async call =>
        {
            var files = new List<(string Name, string Yaml)>();
            foreach (var name in call.Value(names).Distinct(StringComparer.Ordinal))
            {
                var reply = await call.Read(options =>
                    call.Daemon.Components.GetComponentAsync(
                        new GetComponentRequest { Name = name, Mode = call.Mode(stale) },
                        options
                    )
                );
                files.Add((name, SpecYaml.Format(SpecJson.Read(reply.Component.SpecJson))));
            }

            var json = new JsonObject
            {
                ["components"] = JsonText.Array(files, file => new JsonObject { ["name"] = file.Name, ["yaml"] = file.Yaml }),
            };
            call.Output.Print(json, string.Join("---\n", files.Select(file => file.Yaml))[..^1]);
        });
    }
}
