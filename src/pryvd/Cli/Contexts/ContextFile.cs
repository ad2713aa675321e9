using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Pryvd.Hosting;

namespace Pryvd.Cli.Contexts;

/// <summary>
/// The user's saved cluster connections (contexts) and the currently selected context. Stored in the user's configuration folder.
/// </summary>
internal sealed class ContextFile
{
    /// <summary>The name of the built-in connection (context) that refers to the daemon on this machine.</summary>
    public const string Default = "default";

    private readonly string? _path;

    private ContextFile(string? path, string current, SortedDictionary<string, string> addresses) =>
        (_path, Current, Addresses) = (path, current, addresses);

    /// <summary>The name of the saved cluster connection that is currently selected.</summary>
    public string Current { get; set; }

    /// <summary>The address of each saved cluster connection (context) by name, excluding <see cref="Default"/>.</summary>
    public SortedDictionary<string, string> Addresses { get; }

    /// <summary>
    /// The known nodes of each saved cluster connection (context). Older versions ignore this section of the file.
    /// </summary>
    public SortedDictionary<string, KnownNodes> Nodes { get; } = new(StringComparer.Ordinal);

    /// <summary>The credential of each context that has one.</summary>
    public SortedDictionary<string, string> Credentials { get; } = new(StringComparer.Ordinal);

    /// <summary>The folder that contains the file.</summary>
    /// <exception cref="CliException">The user has no home folder.</exception>
    public string Folder => Path.GetDirectoryName(RequirePath())!;

    /// <summary>Returns the folder of the file without reading the file, or null if the user has no home folder.</summary>
    public static string? FolderOf(Terminal terminal) => Path.GetDirectoryName(PathOf(terminal));

    /// <summary>Reads the file of saved cluster connections. Returns an empty set if it does not exist.</summary>
    public static ContextFile Read(Terminal terminal)
    {
        var path = PathOf(terminal);
        if (path is null || !File.Exists(path))
        {
            return new ContextFile(path, Default, new SortedDictionary<string, string>(StringComparer.Ordinal));
        }

        try
        {
            var root = JsonNode.Parse(File.ReadAllText(path))!.AsObject();
            var addresses = root["contexts"]!.AsObject().ToDictionary(item => item.Key, item => item.Value!.GetValue<string>());
            var file = new ContextFile(
                path,
                root["current"]!.GetValue<string>(),
                new SortedDictionary<string, string>(addresses, StringComparer.Ordinal)
            );
            foreach (var (name, nodes) in root["nodes"]?.AsObject() ?? [])
            {
                file.Nodes[name] = KnownNodes.FromJson(nodes!);
            }

            foreach (var (name, credential) in root["credentials"]?.AsObject() ?? [])
            {
                file.Credentials[name] = credential!.GetValue<string>();
            }

            return file;
        }
        catch (Exception failure) when (failure is JsonException or InvalidOperationException or NullReferenceException)
        {
            throw CliException.Failed(
                $"{path} is not a valid context file: {failure.Message}",
                "delete the file and add the contexts again, or use --socket, which does not need the file"
            );
        }
    }

    public void Write()
    {
        var path = RequirePath();
        DurableFile.CreateFolder(Folder);
        var nodes = Nodes.Where(item => Addresses.ContainsKey(item.Key));
        var text = new JsonObject
        {
            ["current"] = Current,
            ["contexts"] = new JsonObject(Addresses.Select(item => KeyValuePair.Create(item.Key, (JsonNode?)item.Value))),
            ["nodes"] = new JsonObject(nodes.Select(item => KeyValuePair.Create(item.Key, (JsonNode?)item.Value.ToJson()))),
        };
        foreach (var (name, credential) in Credentials.Where(item => Addresses.ContainsKey(item.Key)))
        {
            (text["credentials"] ??= new JsonObject())[name] = credential;
        }

        DurableFile.Write(
            path,
            Encoding.UTF8.GetBytes(text.ToJsonString(new JsonSerializerOptions { WriteIndented = true }) + "\n"),
            PrivateFile.Owner
        );
    }

    /// <exception cref="CliException">No saved cluster connection (context) has this name.</exception>
    public ContextAddress Find(string name)
    {
        if (name == Default)
        {
            return new ContextAddress(DaemonOptions.DefaultSocket);
        }

        return Addresses.TryGetValue(name, out var text) && ContextAddress.Parse(text) is { } address
            ? address
            : throw NotFound(name);
    }

    public bool Contains(string name) => name == Default || Addresses.ContainsKey(name);

    public bool HasCredential(string? name) => Credentials.ContainsKey(name ?? Current);

    public KnownNodes NodesOf(string name) => Nodes.GetValueOrDefault(name) ?? KnownNodes.None;

    public CliException NotFound(string name) =>
        new(
            ExitCode.NotFound,
            $"There is no context '{Formatting.Visible.Sanitize(name)}'.{Model.SpellingSuggestion.Hint(name, Addresses.Keys.Append(Default))}",
            "'pryvd context list' shows the contexts; 'pryvd context add' creates one"
        );

    private string RequirePath() => _path ?? throw CliException.Failed("Contexts cannot be stored, because HOME is not set.");

    private static string? PathOf(Terminal terminal)
    {
        if (OperatingSystem.IsWindows() && terminal.Environment("APPDATA") is { Length: > 0 } data)
        {
            return Path.Combine(data, "pryvd", "contexts.json");
        }

        if (terminal.Environment("XDG_CONFIG_HOME") is { Length: > 0 } folder)
        {
            return Path.Combine(folder, "pryvd/contexts.json");
        }

        return terminal.Environment("HOME") is { Length: > 0 } home ? Path.Combine(home, ".config/pryvd/contexts.json") : null;
    }
}
