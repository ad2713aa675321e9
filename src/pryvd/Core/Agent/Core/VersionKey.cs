using System.Security.Cryptography;
using System.Text;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// Identifies a component version, which a node fetches and prepares once for all instances. The version number alone is not
/// unique, because numbering restarts at 1 when a component is deleted and created again.
/// </summary>
/// <param name="Content">Hash of the artifact and its prepare steps, as 16 hexadecimal digits.</param>
public sealed record VersionKey(string Component, long Version, string Content)
{
    public static VersionKey For(Assignment assignment) =>
        new(assignment.Instance.Component, assignment.RunVersion, ContentOf(assignment.Spec));

    public override string ToString() => $"{Component} version {Version}";

    public static string ContentOf(ProcessSpec spec)
    {
        var source = "";
        if (spec.Image is { } image)
        {
            source = image.Id;
        }
        else if (spec.Artifact is { } artifact)
        {
            source = $"{artifact.Sha256} {artifact.Format} {artifact.Name}";
        }

        string[] fields =
        [
            source,
            spec.UserAndGroup ?? "",
            .. spec.Prepare.SelectMany(step => step.Command.Append("").Append($"{step.TimeoutMs}")),
            "",
            .. spec.Bundles.Select(bundle => bundle.Sha256),
            .. spec.Prepare.Count == 0
                ? []
                : spec.Environment.OrderBy(v => v.Key, StringComparer.Ordinal).SelectMany(v => new[] { v.Key, v.Value }),
        ];
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\0', fields))))[..16];
    }
}
