using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;

namespace Pryvd.Hosting;

/// <summary>The built-in component files for HTTPS and for the delegated name. Each component has a folder in BuiltIn.</summary>
internal static partial class FrontDoorFile
{
    public const string Name = "https.yaml";
    public const string DnsName = "dns.yaml";
    public const string Proxy = Model.Networking.ServingNodes.Proxy;
    public const string Certificates = Model.Networking.ServingNodes.Certificates;

    /// <summary>
    /// The cluster variable in which 'https enable' stores the <see cref="Fingerprint"/> of its components. A different
    /// fingerprint later means that an operator has changed them.
    /// </summary>
    public const string FingerprintKey = "https.builtin";

    public static readonly IReadOnlyList<string> Components = [Proxy, Certificates];

    /// <summary>Returns the file with all <see cref="Components"/>.</summary>
    public static string Read() => string.Join("---\n", Components.Select(Read));

    /// <summary>On other ports than the usual ones, the proxy stands behind a web server, and visitors need not reach it.</summary>
    public static string Read(ProxyPorts ports) =>
        Read().Replace(PortsEntry(ProxyPorts.Default), PortsEntry(ports), StringComparison.Ordinal);

    /// <summary>Returns the file of one component, with the content of the files that it names.</summary>
    public static string Read(string component) =>
        FileReference()
            .Replace(ReadResource(component, "component.yaml"), reference =>
            {
                var lines = ReadResource(component, reference.Groups["file"].Value).TrimEnd('\n').Split('\n');
                var indented = lines.Select(line => line.Length > 0 ? $"      {line}" : line);
                return $"{reference.Groups["key"].Value} |\n{string.Join('\n', indented)}";
            });

    /// <param name="specs">The component specs as JSON, in the order of <see cref="Components"/>.</param>
    public static string Fingerprint(IEnumerable<string> specs) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', specs))));

    private static string PortsEntry(ProxyPorts ports)
    {
        static string Entry(int port, int usual) => $"{{ node: {port}, public: {(port == usual ? "true" : "false")} }}";
        return $"http: {Entry(ports.Http, ProxyPorts.Default.Http)}, https: {Entry(ports.Https, ProxyPorts.Default.Https)}";
    }

    private static string ReadResource(string component, string file)
    {
        using var reader = new StreamReader(typeof(FrontDoorFile).Assembly.GetManifestResourceStream($"{component}/{file}")!);
        return reader.ReadToEnd().ReplaceLineEndings("\n");
    }

    [GeneratedRegex(@"^(?<key>    (template|text):) \{ file: (?<file>\S+) \}$", RegexOptions.Multiline)]
    private static partial Regex FileReference();
}
