using System.Formats.Tar;
using System.Security.Cryptography;
using System.Text.RegularExpressions;

namespace Pryvd.Agent.Images;

/// <summary>Reads from an image's archive which libraries sort its text, without running it.</summary>
internal static partial class ImageCollation
{
    private const int MaxDatabaseBytes = 16 << 20;

    /// <summary>
    /// Returns the releases of the C library and of ICU, such as "libc6 2.36, libicu72 72.1". A distribution's own revisions do not
    /// change the order. For an image without a package database, returns the hashes of the libraries. Empty if none is found.
    /// </summary>
    /// <exception cref="InvalidDataException">The archive is damaged.</exception>
    public static string Read(string archive)
    {
        var image = SavedImage.Read(archive);
        var (packages, hashes) = ("", new SortedDictionary<string, string>(StringComparer.Ordinal));
        foreach (var digest in SavedImage.DigestsIn(image.Config))
        {
            using var stored = image.Layers[digest].Open();
            using var files = new TarReader(ImageLayer.Decompress(stored));
            while (files.GetNextEntry() is { } entry)
            {
                var path = entry.Name.TrimStart('.', '/');
                if (
                    path is "var/lib/dpkg/status" or "lib/apk/db/installed"
                    && entry is { DataStream: not null, Length: <= MaxDatabaseBytes }
                )
                {
                    using var reader = new StreamReader(entry.DataStream, leaveOpen: true);
                    packages = ReleasesIn(reader.ReadToEnd());
                }
                else if (entry.DataStream is not null && Library().IsMatch(path))
                {
                    hashes[path] = Convert.ToHexStringLower(SHA256.HashData(entry.DataStream));
                }
            }
        }

        return packages.Length > 0 ? packages : string.Join(", ", hashes.Values.Select(hash => hash[..12]));
    }

    private static string ReleasesIn(string database) =>
        string.Join(
            ", ",
            database
                .Split("\n\n")
                .Select(package => (Name: Name().Match(package), Version: Version().Match(package)))
                .Where(package => package.Name.Success)
                .Select(package => $"{package.Name.Groups[1]} {package.Version.Groups[1]}")
                .Order(StringComparer.Ordinal)
        );

    [GeneratedRegex(
        @"^(?:Package: |P:)(libc6|libicu[0-9]+|musl|icu-libs)$",
        RegexOptions.Multiline | RegexOptions.CultureInvariant
    )]
    private static partial Regex Name();

    [GeneratedRegex(@"^(?:Version: |V:)([^-\n]*)", RegexOptions.Multiline | RegexOptions.CultureInvariant)]
    private static partial Regex Version();

    [GeneratedRegex(@"/(libc\.so\.6|ld-musl-[^/]*|libicui18n\.so[^/]*)$", RegexOptions.CultureInvariant)]
    private static partial Regex Library();
}
