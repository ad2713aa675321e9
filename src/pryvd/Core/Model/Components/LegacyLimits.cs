using System.Text;
using System.Text.Json;

namespace Pryvd.Model.Components;

/// <summary>
/// The spec limits of pryvd 0.4 that are lower than the current <see cref="SpecLimits"/>. Nodes of version 0.4 reject a spec that
/// exceeds these limits. Such a spec therefore requires version 5 of the Raft command set.
/// </summary>
internal static class LegacyLimits
{
    public const int ArgumentCharacters = 4_096;

    private const int Bytes = 256 << 10;
    private const int Arguments = 256;
    private const int ValueCharacters = 8_192;
    private const int Files = 32;
    private const int Ports = 32;
    private const int Routes = 64;
    private const int ListValues = 64;

    /// <param name="spec">The component's spec, as stored JSON.</param>
    public static bool AreExceededBy(JsonElement spec) => Encoding.UTF8.GetByteCount(spec.GetRawText()) > Bytes || Exceeds(spec);

    private static bool Exceeds(JsonElement value) =>
        value.ValueKind switch
        {
            JsonValueKind.Array => value.EnumerateArray().Any(Exceeds),
            JsonValueKind.Object => value.EnumerateObject().Any(field => Exceeds(field.Name, field.Value)),
            _ => false,
        };

    private static bool Exceeds(string name, JsonElement value) =>
        (name, value.ValueKind) switch
        {
            ("ports", JsonValueKind.Array) => value.GetArrayLength() > Ports,
            ("routes", JsonValueKind.Array) => value.GetArrayLength() > Routes,
            ("data", JsonValueKind.Array) => value.GetArrayLength() > ListValues,
            ("files", JsonValueKind.Array) => value.GetArrayLength() > Files || Exceeds(value),
            ("command", JsonValueKind.Array) => value.GetArrayLength() > Arguments || HasLongArgument(value),
            ("environment", JsonValueKind.Object) => value
                .EnumerateObject()
                .Any(variable => variable.Value.GetString()?.Length > ValueCharacters),
            ("container", JsonValueKind.Object) => value
                .EnumerateObject()
                .Any(setting =>
                    setting.Value.GetArrayLength() > ListValues
                    || (setting.Name == ContainerSettings.Entrypoint && HasLongArgument(setting.Value))
                ),
            ("folders", JsonValueKind.Object) => value
                .EnumerateObject()
                .Any(folder => folder.Value.GetString()?.Split('/')[0] == SpecRules.PrivateFolders),
            _ => Exceeds(value),
        };

    private static bool HasLongArgument(JsonElement command) =>
        command.EnumerateArray().Any(argument => argument.GetString()?.Length > ArgumentCharacters);
}
