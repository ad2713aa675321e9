using System.Text.Json.Nodes;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Schema;
using Pryvd.Specs;
using static Pryvd.Cli.Compose.ComposeNoun;

namespace Pryvd.Cli.Compose;

internal static class ComposeConfig
{
    public static Verb Create(ComposeNoun noun)
    {
        var (named, quiet) = (Services(), Flag("--quiet", "Only check the files", "-q"));
        var format = Flags.OneOf("--format", "The format of the project [default: yaml]", "yaml", "json");
        var services = Flag("--services", "List the services");
        var images = Flag("--images", "List the images");
        var volumes = Flag("--volumes", "List the volumes");
        var profiles = Flag("--profiles", "List the profiles");
        var verb = new Verb(
            "config",
            "Print the merged files with their variables filled in; needs no cluster",
            "pryvd compose config --services"
        )
        {
            named,
            quiet,
            format,
            services,
            images,
            volumes,
            profiles,
        };
        return noun.With(verb, (call, project) =>
        {
            var model = project.Model.Refusal is { } refusal ? throw CliException.Failed($"{refusal}") : project.Model;
            var selected = model.WithDependencies(project.Select(call.Optional(named) ?? []));
            var list = new[] { quiet, services, images, volumes, profiles }.FirstOrDefault(call.Value)?.Name switch
            {
                "--quiet" => [],
                "--services" => selected,
                "--images" => model.Services.Where(service => selected.Contains(service.Name)).Select(service => service.Image),
                "--volumes" => ((model.Document.Find("volumes") as YamlMap)?.Entries ?? []).Select(volume => volume.Key.Value),
                "--profiles" => model.Services.SelectMany(service => service.Profiles).Distinct().Order(StringComparer.Ordinal),
                _ => null,
            };
            if (list is not null)
            {
                call.Output.Print(new JsonObject { ["names"] = JsonText.Array(list, name => (JsonNode)name) }, [.. list]);
            }
            else
            {
                var document = DocumentOf(project, selected);
                var json = ToJson(document)!.AsObject();
                call.Output.Print(
                    json,
                    call.Value(format) == "json" ? [JsonText.Line(json)] : SpecYaml.Format(document).TrimEnd('\n').Split('\n')
                );
            }

            return Task.FromResult(ExitCode.Done);
        });
    }

    private static YamlMap DocumentOf(LocalProject project, IReadOnlyList<string> selected)
    {
        var all = project.Model.Document;
        var services = (YamlMap)all.Find("services")!;
        var head = YamlNodes.Map(
            ("name", YamlNodes.From(project.Model.Name)),
            ("services", services with { Entries = [.. services.Entries.Where(service => selected.Contains(service.Key.Value))] })
        );
        return head with { Entries = [.. head.Entries.UnionBy(all.Entries, entry => entry.Key.Value)] };
    }

    private static JsonNode? ToJson(YamlNode node) =>
        node switch
        {
            YamlMap map => new JsonObject(map.Entries.Select(entry => KeyValuePair.Create(entry.Key.Value, ToJson(entry.Value)))),
            YamlList list => new JsonArray([.. list.Items.Select(ToJson)]),
            YamlText { IsPlain: true, Value: "true" or "false" } flag => JsonValue.Create(flag.Value == "true"),
            YamlText { IsNull: false } text => JsonValue.Create(text.Value),
            _ => null,
        };
}
