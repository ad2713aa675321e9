using Pryvd.Model.Components;
using Pryvd.Model.Schema;
using Pryvd.Specs;
using Pryvd.Specs.Yaml;

namespace Simulation.Components;

/// <summary>Typical component files, and edits of each of their keys.</summary>
internal static class SpecEdits
{
    /// <summary>The part of a project that gets the edits of keys that describe a program.</summary>
    private const string EditedPart = "web";

    private const string Process = "component: app\ncommand: [/bin/run]\nports: { http: auto }\n";

    public static readonly Dictionary<string, string> Files = new()
    {
        ["stateful"] = Process,
        ["stateless"] = Process + "count: 2\nhome: anywhere\nexclusive: false",
        ["copied"] = Process + "standby: 10s\nupdate: { rollback: data }",
        ["standby"] = Process + "home: standby\ndriver: systemd\nuser: app",
        ["replicated"] = Process + "replicas: 2\nhooks: { follow: hook, promote: hook }",
        ["each node"] = Process + "count: each_node",
        ["scheduled"] = Process + "schedule: '0 3 1 1 *'",
        ["parts"] = "component: app\nparts: { db: { image: db, data: { db: /data } }, web: { image: web } }",
        ["project"] = """
            component: app
            home: standby
            ports: { http: { part: web, port: 80 } }
            routes: { app.example: http }
            parts:
              db: { image: db, data: { db: /data } }
              web: { image: web, nodes: 3, after: { db: healthy } }
            """,
    };

    public static readonly Dictionary<string, string[]> Values = new()
    {
        ["count"] = ["0", "3", "each_node"],
        ["mtu"] = ["1400"],
        ["driver"] = ["systemd"],
        ["artifact"] = ["app.tar.gz"],
        ["image"] = ["other"],
        ["data"] = ["{ files: /files }"],
        ["command"] = ["[/bin/other]"],
        ["entrypoint"] = ["[/init]"],
        ["container"] = ["{ read_only: true }"],
        ["prepare"] = ["[[/bin/prepare]]"],
        ["environment"] = ["{ A: b }"],
        ["files"] = ["[{ path: a, text: b }]", "[{ path: a, text: c, on_change: restart }]"],
        ["bundles"] = ["[{ source: site, mount: /site }]"],
        ["ports"] = ["{ http: 8080 }", "{ http: auto, admin: auto }", "{ http: { part: web, port: 81, node: 8080 } }"],
        ["checks"] = ["[{ tcp: http }]"],
        ["run"] = ["once", "each_boot"],
        ["resources"] = ["{ memory: 1GiB }", "{ memory: 100GiB }"],
        ["limits"] = ["{ tasks: 50 }"],
        ["constraints"] = ["[{ tag: node, not: n1 }]", "[{ tag: node, not: n2 }]", "[{ tag: missing }]"],
        ["spread"] = ["[group]"],
        ["home"] = ["wait", "move", "standby", "anywhere"],
        ["exclusive"] = ["true", "false"],
        ["restart"] = ["{ unhealthy: false }"],
        ["stop"] = ["{ grace: 20s }"],
        ["user"] = ["other"],
        ["capabilities"] = ["[NET_BIND_SERVICE]"],
        ["image_check"] = ["{ every: 5s }"],
        ["priority"] = ["90"],
        ["routes"] = ["{ other.example: http }"],
        ["logs"] = ["{ files: 2 }"],
        ["update"] =
        [
            "{ parallel: 2, drain: 1m }",
            "{ rollback: data }",
            "{ verify: { http: / } }",
            "{ verify: { command: check } }",
        ],
        ["hooks"] = ["{ release: migrate }", "{ freeze: hook, thaw: hook }"],
        ["replicas"] = ["1", "3"],
        ["traffic"] = ["access.json"],
        ["backup"] = ["false"],
        ["parts"] =
        [
            "{ db: { image: other, data: { db: /data } }, web: { image: web } }",
            "{ web: { image: web } }",
            "{ web: { image: web }, migrate: { image: web, run: once } }",
        ],
        ["after"] = ["{ db: running }"],
        ["network"] = ["node", "db"],
        ["names"] = ["[www]"],
        ["schedule"] = ["'0 4 1 1 *'"],
        ["standby"] = ["30s", "none"],
        ["standby_after"] = ["30s"],
        ["standby_max_loss"] = ["0s"],
        ["gate"] = ["false"],
        ["unit"] = ["{ ProtectSystem: strict }"],
        ["networks"] = ["[shared]"],
        ["allow_from"] = ["[staging]", "[project/blog]"],
        ["isolated"] = ["true"],
        ["internal_networks"] = ["[shared]"],
        ["address"] = ["172.20.0.5/24"],
        ["stays_in"] = ["datacenter", "rack"],
        ["preferred_node"] = ["n2"],
        ["update_order"] = ["start_first"],
        ["nodes"] = ["1", "2"],
        ["disposable_volumes"] = ["true"],
        ["without_follower"] = ["refuse"],
        ["auto_update"] = ["true"],
        ["cache"] = ["true"],
        ["archive"] = ["true", "false"],
        ["post_start"] = ["[[/bin/warm]]"],
        ["pre_stop"] = ["[[/bin/flush]]"],
    };

    /// <summary>Every value of every key, and the removal of every key, which is a null value.</summary>
    public static IEnumerable<(string Key, string? Value)> All =>
        Values.SelectMany(key => key.Value.Append(null).Select(value => (key.Key, value)));

    public static YamlMap Parse(string yaml) => (YamlMap)YamlTreeReader.Read("", yaml).Documents.Single();

    public static YamlMap Edit(YamlMap file, string key, string? value)
    {
        var node = value is null ? null : Parse($"{key}: {value}").Find(key);
        var isOfPart = SpecFields.Table.Fields.First(field => field.Key?.Name == key).Scope != KeyScope.Component;
        return isOfPart && file.Find("parts") is YamlMap parts
            ? With(file, "parts", With(parts, EditedPart, With((YamlMap)parts.Find(EditedPart)!, key, node)))
            : With(file, key, node);
    }

    /// <summary>Returns null if the file is invalid.</summary>
    public static ComponentSpec? Read(YamlMap file)
    {
        var yaml = SpecYaml.Format(file);
        var contents = SpecFiles.Contents(yaml).ToDictionary(content => content.Name, content => ContentOf(content.Name));
        return SpecFiles.Read([new SpecFile("app.yaml", yaml, contents)]).Specs.SingleOrDefault();
    }

    private static ArtifactInfo ContentOf(string name)
    {
        var hash = $"{name.Sum(character => character):x64}";
        return new ArtifactInfo(hash, 1, $"sha256:{hash}");
    }

    private static YamlMap With(YamlMap map, string key, YamlNode? value)
    {
        var names = map.Entries.Select(entry => entry.Key.Value).Union([key]);
        return YamlNodes.Map(names.Select(name => (name, name == key ? value : map.Find(name))));
    }
}
