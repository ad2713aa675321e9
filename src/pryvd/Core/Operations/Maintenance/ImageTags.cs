using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;

namespace Pryvd.Operations;

/// <summary>What a registry has answered for a tag.</summary>
/// <param name="Digests">The tag's digest, followed by the other digests that an engine may use as the id of its image.</param>
/// <param name="Outdated">The ids of the deployed images that the tag did not mean. A later deploy is not judged by this answer.</param>
internal sealed record TagState(IReadOnlyList<string> Digests, IReadOnlyList<string> Outdated)
{
    /// <summary>Why the last check has failed. The other values are then those of an earlier check, if any.</summary>
    public RegistryFailure? Failure { get; init; }
}

/// <summary>The names are stored.</summary>
internal enum RegistryFailure
{
    Unreachable,
    Denied,
    Missing,
    Limited,
    Invalid,
}

/// <summary>The results of the daily check of the deployed tags, in a variable whose time is that of the check.</summary>
internal static class ImageTags
{
    public static readonly VarName Variable = new(VarScope.Cluster, "updates.image_tags");

    /// <summary>Keeps the variable below the limit of a value.</summary>
    public const int MaxCount = 1_000;

    private static readonly ConditionalWeakTable<ExtraVar, ImmutableDictionary<string, TagState>> Parsed = [];

    /// <summary>Returns the services whose image has a tag that a registry may move.</summary>
    public static IEnumerable<(Component Project, ProcessSpec Service)> Deployed(ClusterState state) =>
        from project in state.Running.Components.Values
        where project is { Deleting: false, Spec: { Kind: MemberKind.Main, Cloned: null } }
        from service in project.Spec.WithAllParts().ProcessSpecs
        where service.Image is { } image && RegistryImages.HasTag(project.Name, service.Name, image.Name)
        select (project, service);

    public static ImmutableDictionary<string, TagState> Read(ClusterState state) =>
        state.Vars.Find(Variable) is { IsSecret: false } stored
            ? Parsed.GetValue(stored, item => Parse(ExtraVar.Unquote(item.Json)))
            : ImmutableDictionary<string, TagState>.Empty;

    /// <summary>Returns a JSON string. Names and digests need no escapes.</summary>
    public static string ToJson(IReadOnlyDictionary<string, TagState> tags)
    {
        var entries = tags.OrderBy(tag => tag.Key, StringComparer.Ordinal)
            .Select(tag =>
                $"{tag.Key}={string.Join(',', tag.Value.Digests)}={string.Join(',', tag.Value.Outdated)}"
                + (tag.Value.Failure is { } failure ? $"={failure}" : "")
            );
        return $"\"{string.Join(' ', entries)}\"";
    }

    private static ImmutableDictionary<string, TagState> Parse(string text) =>
        ImmutableDictionary<string, TagState>.Empty.SetItems(
            from entry in text.Split(' ')
            let fields = entry.Split('=')
            where fields.Length >= 3
            select KeyValuePair.Create(
                fields[0],
                new TagState(
                    fields[1].Split(',', StringSplitOptions.RemoveEmptyEntries),
                    fields[2].Split(',', StringSplitOptions.RemoveEmptyEntries)
                )
                {
                    Failure = Enum.TryParse<RegistryFailure>(fields.ElementAtOrDefault(3), out var failure) ? failure : null,
                }
            )
        );
}
