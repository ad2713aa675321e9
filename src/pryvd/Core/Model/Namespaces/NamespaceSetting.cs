using System.Collections.Immutable;
using System.Text.Json;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;

namespace Pryvd.Model.Namespaces;

/// <summary>A namespace other than <c>default</c>. It is stored as the setting <c>pryvd.namespace.NAME</c>.</summary>
internal sealed record NamespaceSetting(string Name)
{
    public const string Prefix = Settings.Prefix + "namespace.";

    private const long MaxExpiresMs = 100_000_000_000_000;

    public static readonly ImmutableSortedDictionary<string, NamespaceSetting> None = ImmutableSortedDictionary.Create<
        string,
        NamespaceSetting
    >(StringComparer.Ordinal);

    /// <summary>The domain below which all routes of the namespace lie, or empty.</summary>
    public string Domain { get; init; } = "";

    /// <summary>The most that the memory limits of all its containers may add up to, or 0.</summary>
    public long MemoryMb { get; init; }

    /// <summary>The cluster time at which the namespace is deleted, or 0.</summary>
    public long ExpiresMs { get; init; }

    /// <summary>Whether components that fail <see cref="Confinement"/> are accepted.</summary>
    public bool IsUnconfined { get; init; }

    /// <summary>The version of the variable, or 0 if the namespace is not stored yet.</summary>
    public long Version { get; init; }

    public VarName Variable => new(VarScope.Cluster, Prefix + Name);

    public static bool IsKey(string key) => key.StartsWith(Prefix, StringComparison.Ordinal);

    public static ImmutableSortedDictionary<string, NamespaceSetting> In(VarTable vars) =>
        vars.InScope(VarScope.Cluster)
            .Where(item => IsKey(item.Name.Key))
            .Select(item => Parse(item.Name.Key, item.Json) with { Version = item.Version })
            .Aggregate(None, (all, item) => all.Add(item.Name, item));

    public static string DescribeMissing(string name) =>
        NamespaceName.Validate(name) ?? $"there is no namespace {name}; 'pryvd namespace create {name}' creates it";

    /// <summary>Returns an error message if the variable does not describe a namespace, otherwise null.</summary>
    public static string? Validate(string key, string json)
    {
        try
        {
            var error = Parse(key, json).Validate();
            using var document = JsonDocument.Parse(json);
            return error ?? JsonFields.ValidateKeys(document.RootElement, ["domain", "memory_mb", "expires_ms", "unconfined"]);
        }
        catch (RowDamageException)
        {
            return $"{key} does not describe a namespace; use 'pryvd namespace create' or 'pryvd namespace update'";
        }
    }

    public string ToJson() =>
        new CanonicalJson()
            .OptionalText("domain", Domain)
            .OptionalNumber("memory_mb", MemoryMb)
            .OptionalNumber("expires_ms", ExpiresMs)
            .Flag("unconfined", IsUnconfined)
            .EndText();

    public string? Validate() =>
        this switch
        {
            { Name: NamespaceName.Default } => "the namespace default always exists and has no settings",
            { Domain.Length: > 0 } when !SpecRules.IsHostName(Domain) =>
                $"'{Clip.To(Domain, Names.MaxName)}' is not a domain; write a name such as staging.example.com",
            { MemoryMb: < 0 or > int.MaxValue } => "the memory limit of the namespace is out of range",
            { ExpiresMs: < 0 or > MaxExpiresMs } => "the expiry of the namespace is out of range",
            _ => NamespaceName.Validate(Name),
        };

    private static NamespaceSetting Parse(string key, string json) =>
        RowReader.Read("namespace", json, row => new NamespaceSetting(key[Prefix.Length..])
        {
            Domain = row.OptionalText("domain"),
            MemoryMb = row.OptionalNumber("memory_mb"),
            ExpiresMs = row.OptionalNumber("expires_ms"),
            IsUnconfined = row.Has("unconfined") && row.Flag("unconfined"),
        });
}
