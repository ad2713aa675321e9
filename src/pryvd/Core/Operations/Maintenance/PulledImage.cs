using System.Globalization;

namespace Pryvd.Operations;

/// <summary>The image that a name means in its registry, and the artifact with that image.</summary>
internal sealed record PulledImage(string Name, string Id, string Sha256, long Size)
{
    public static PulledImage? From(Pryv.Internal.V1.WorkOutput output) =>
        output.Image is { } image ? new PulledImage(image.Name, image.Id, image.Sha256, image.Size) : null;

    public Pryv.Internal.V1.WorkOutput ToOutput() =>
        new()
        {
            Image = new()
            {
                Name = Name,
                Id = Id,
                Sha256 = Sha256,
                Size = Size,
            },
        };

    /// <summary>Reads the form in which a job stores the image.</summary>
    public static PulledImage? Parse(string text) =>
        text.Split(',') is [var name, var id, var sha256, var digits]
        && long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var size)
            ? new PulledImage(name, id, sha256, size)
            : null;

    public string Format() => string.Create(CultureInfo.InvariantCulture, $"{Name},{Id},{Sha256},{Size}");
}
