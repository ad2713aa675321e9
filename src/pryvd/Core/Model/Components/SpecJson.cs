using System.Text.Json;
using Pryvd.Model.Rows;
using Pryvd.Model.Schema;

namespace Pryvd.Model.Components;

/// <summary>Serializes a spec as canonical JSON. Fields have a fixed order, so equal specs produce equal text.</summary>
public static class SpecJson
{
    public static string Write(ComponentSpec spec) => SpecFields.Table.Stored(spec).EndText();

    /// <summary>Parses the output of <see cref="Write"/>. Any other input throws <see cref="RowDamageException"/>.</summary>
    public static ComponentSpec Read(string json) => RowReader.Read("spec", json, SpecFields.Table.Load);

    /// <summary>Whether the previous release can read the spec. Invalid JSON counts as readable, because it is rejected anyway.</summary>
    public static bool IsReleased(string json)
    {
        try
        {
            using var spec = JsonDocument.Parse(json);
            return SpecFields.Table.IsReleased(spec.RootElement) && !HasCopy(spec.RootElement);
        }
        catch (Exception failure) when (failure is JsonException or InvalidOperationException)
        {
            return true;
        }
    }

    /// <summary>The previous release knows both values, but rejects them together.</summary>
    private static bool HasCopy(JsonElement spec) =>
        spec.TryGetProperty("standby", out var standby)
        && standby.ValueKind == JsonValueKind.Number
        && standby.TryGetInt32(out var ms)
        && ms == Standbys.Continuous
        && spec.TryGetProperty("home", out var home)
        && home.ValueEquals(HomePolicy.Move.Word());
}
