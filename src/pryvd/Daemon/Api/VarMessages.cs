using Pryv.V1;
using Pryvd.Model;

namespace Pryvd.Api;

/// <summary>Converts variables to API messages, with secrets masked.</summary>
internal static class VarMessages
{
    public static Var ToProto(ExtraVar item) =>
        new()
        {
            Key = item.Name.Key,
            Scope = item.Name.Scope.ToString(),
            Json = MaskPassword(item.Name.Key, item.DisplayValue.ToString()),
            Version = item.Version,
            Secret = item.IsSecret,
            Index = item.Index.Value,
            TimeMs = item.TimeMs,
            Actor = item.Actor.ToString(),
        };

    /// <summary>Masks a password inside the value, so that any reader may see the result.</summary>
    public static string MaskPassword(string key, string json) =>
        BackupSettings.HasPassword(key, json) ? BackupSettings.MaskPasswords(json) : json;

    /// <summary>Truncates a variable's value for display.</summary>
    /// <param name="item">The variable. Mask its passwords first, because a truncated password can no longer be detected.</param>
    /// <param name="maxLength">Maximum number of characters, or 0 for no limit.</param>
    public static Var Truncate(Var item, int maxLength)
    {
        if (maxLength > 0 && item.Json.Length > maxLength)
        {
            (item.Json, item.Cut) = (Clip.To(item.Json, maxLength), true);
        }

        return item;
    }

    /// <summary>Returns the maximum size in bytes of the variable in a reply, with its value truncated.</summary>
    public static int Size(ExtraVar item, int maxLength) =>
        maxLength == 0 ? Size(item) : Truncate(ToProto(item), maxLength).CalculateSize() + item.Sealed.Length;

    /// <summary>Returns the maximum size in bytes of the variable in a reply, assuming that a secret is revealed.</summary>
    public static int Size(ExtraVar item) => ToProto(item).CalculateSize() + item.Sealed.Length;
}
