namespace Pryvd.Guard.Containers;

/// <summary>
/// A power cut during a pull or a load can leave the files of a layer empty. podman then keeps the image, but can neither describe nor
/// run it, and would not load it again.
/// </summary>
internal static class DamagedImages
{
    /// <summary>Returns the id of the damaged image that an error names, or null.</summary>
    public static string? FindId(EngineException failure) =>
        failure.Message.Split('\'') is [var before, var id, var cause, ..]
        && before.EndsWith("ImageData to ImageInspect ", StringComparison.Ordinal)
        && cause.StartsWith(": readlink ", StringComparison.Ordinal)
            ? id
            : null;
}
