using System.Globalization;
using Pryvd.Model.Components;

namespace Pryvd.Hosting;

/// <summary>The ports on which the built-in proxy listens on every node.</summary>
internal sealed record ProxyPorts(int Http, int Https)
{
    public static readonly ProxyPorts Default = new(80, 443);

    public IReadOnlyList<int> All => [Http, Https];

    /// <summary>Reads HTTP,HTTPS. Returns null unless those are two different port numbers.</summary>
    public static ProxyPorts? Parse(string text) =>
        text.Split(',').Select(ParsePort).ToList() is [> 0 and var http, > 0 and var https] && http != https
            ? new ProxyPorts(http, https)
            : null;

    public static ProxyPorts From(ComponentSpec proxy) =>
        new(FindPort(proxy, "http") ?? Default.Http, FindPort(proxy, "https") ?? Default.Https);

    public override string ToString() => $"{Http},{Https}";

    private static int? FindPort(ComponentSpec proxy, string name) =>
        proxy.Ports.FirstOrDefault(port => port.Name == name)?.Fixed;

    private static int ParsePort(string text) =>
        ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var port) ? port : 0;
}
