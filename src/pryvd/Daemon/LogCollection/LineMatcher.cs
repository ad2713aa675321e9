using System.Globalization;
using System.Text;
using Pryv.V1;
using Pryvd.Model.Components;

namespace Pryvd.LogCollection;

/// <summary>
/// Tests stored lines against a search request. A fast byte search runs first, and only lines that pass it are parsed.
/// </summary>
internal sealed class LineMatcher
{
    private static readonly byte[] TimeMember = [(byte)'{', .. StoredLine.Member("time", "", isExact: false)];
    private static readonly byte[] TextMember = StoredLine.Member("text", "", isExact: false);

    private readonly FindLogsRequest _request;
    private readonly Func<string, bool> _mayRead;
    private readonly byte[][] _members;

    /// <summary>
    /// Byte patterns that select the log lines of the requested instance; a line must contain one of them. One pattern matches
    /// the instance itself, and a second one may match its individual services.
    /// </summary>
    private readonly byte[][] _subjects;
    private readonly byte[] _text;
    private readonly byte[] _since;
    private readonly byte[] _until;

    /// <param name="mayRead">Whether the caller may read the lines of the node with the given name.</param>
    public LineMatcher(FindLogsRequest request, Func<string, bool> mayRead)
    {
        (_request, _mayRead) = (request, mayRead);
        _text = Encoding.UTF8.GetBytes(StoredLine.Escaped(request.Text));
        (_since, _until) = (TimeOf(request.SinceMs), TimeOf(request.UntilMs));
        var isInstance = request.Subject.Contains('/', StringComparison.Ordinal);
        _subjects =
        [
            .. request.Subject.Length == 0
                ? Array.Empty<byte[]>()
                : [StoredLine.Member("instance", request.Subject + "/", isExact: false)],
            .. isInstance ? [StoredLine.Member("instance", request.Subject)] : Array.Empty<byte[]>(),
        ];
        _members =
        [
            .. request.Node.Length == 0 ? Array.Empty<byte[]>() : [StoredLine.Member("node", request.Node)],
            .. request.Category.Length == 0 ? Array.Empty<byte[]>() : [StoredLine.Member("category", request.Category)],
        ];
    }

    /// <summary>Returns the parsed line if it matches, otherwise null.</summary>
    public CollectedLine? Match(ReadOnlySpan<byte> line)
    {
        if (!line.StartsWith(TimeMember) || line.Length < TimeMember.Length + StoredLine.TimeFormat.Length)
        {
            return null;
        }

        var time = line.Slice(TimeMember.Length, StoredLine.TimeFormat.Length);
        if (
            time.SequenceCompareTo(_since) < 0
            || time.SequenceCompareTo(_until) >= 0
            || !HasMembers(line)
            || line[Math.Max(0, line.IndexOf(TextMember))..].IndexOf(_text) < 0
        )
        {
            return null;
        }

        // Check the decoded text again, because the byte search may have matched part of an escape sequence.
        return
            StoredLine.Read(line) is { } found
            && found.Text.ToStringUtf8().Contains(_request.Text, StringComparison.Ordinal)
            && _mayRead(found.Node)
            && IsOf(found, _request.Service)
            ? found
            : null;
    }

    /// <summary>Whether a line is from a service, one of its further processes such as worker-2, or its stand-in.</summary>
    /// <param name="service">Empty for any.</param>
    public static bool IsOf(CollectedLine line, string service)
    {
        if (service.Length == 0)
        {
            return true;
        }

        var part = InstanceId.TryParseWithPart(line.Instance, out var instance) ? instance.Part : "";
        var owner = StandIns.OwnerOf(part);
        return part == service
            || owner == service
            || (
                owner.StartsWith($"{service}-", StringComparison.Ordinal)
                && int.TryParse(owner.AsSpan(service.Length + 1), NumberStyles.None, CultureInfo.InvariantCulture, out _)
            );
    }

    private bool HasMembers(ReadOnlySpan<byte> line)
    {
        foreach (var member in _members)
        {
            if (line.IndexOf(member) < 0)
            {
                return false;
            }
        }

        foreach (var subject in _subjects)
        {
            if (line.IndexOf(subject) >= 0)
            {
                return true;
            }
        }

        return _subjects.Length == 0;
    }

    private static byte[] TimeOf(long milliseconds) =>
        Encoding.ASCII.GetBytes(
            DateTimeOffset.FromUnixTimeMilliseconds(milliseconds).ToString(StoredLine.TimeFormat, CultureInfo.InvariantCulture)
        );
}
