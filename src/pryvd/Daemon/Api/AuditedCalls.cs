using System.Globalization;
using Google.Protobuf;
using Grpc.Core;
using Pryvd.Model;
using Pryvd.Model.Auditing;

namespace Pryvd.Api;

/// <summary>Decides which audit record an API call leaves when it ends.</summary>
internal static class AuditedCalls
{
    private const int MaxSubjectLength = 512;

    // Only these text fields of a request are recorded, because others may hold secrets.
    private static readonly string[] SubjectFields = ["scope", "key", "component", "instance", "target", "name", "node"];
    private static readonly string[] OtherSubjectFields = ["subject", "subjects", "names", "part", "id", "ids", "namespace"];
    private static readonly string[] NestedSubjectFields = ["order", "target"];
    private static readonly string[] DetailFields = ["namespace", "action", "change", "role"];

    public static string ActionOf(string method) => method[(method.LastIndexOf('/') + 1)..];

    /// <summary>Returns null if the call leaves no record. A call whose outcome is unknown counts as if it had succeeded.</summary>
    public static string? KindOf(string action, StatusCode outcome) =>
        (action, outcome) switch
        {
            (_, StatusCode.PermissionDenied or StatusCode.Unauthenticated) => AuditKinds.Refused,
            ("SearchAudit" or "FindPlace" or "TestNetwork" or "TestPrograms", _) => null,
            (_, StatusCode.InvalidArgument or StatusCode.NotFound or StatusCode.FailedPrecondition or StatusCode.Unimplemented) =>
                AuditKinds.Failed,

            // 'plan' sends images and artifacts too. They have no effect until a change uses them.
            ("PutArtifact" or "PutImage" or "TakeImage", _) => outcome == StatusCode.OK ? null : AuditKinds.Failed,

            // These calls are recorded when they begin.
            ("RunProgram" or "ForwardPort" or "ReadLogs", _) => null,
            ("SaveSnapshot" or "TakeBackup" or "TakeFiles", _) => AuditKinds.Exported,
            ("FindLogs" or "CompareSecrets" or "CompareFiles", _) => AuditKinds.Read,
            _ => AuditKinds.Changed,
        };

    /// <summary>Returns the names in a request, for a call that ended before its handler set a subject.</summary>
    public static string SubjectOf(object? request)
    {
        var nested = FieldsOf(request)
            .Where(field => NestedSubjectFields.Contains(field.Name))
            .Select(field => SubjectOf(field.Value));
        string[] subjects = [Join('/', request, SubjectFields), .. nested, Join(' ', request, OtherSubjectFields)];
        return Clip.To(subjects.FirstOrDefault(subject => subject.Length > 0) ?? "", MaxSubjectLength);
    }

    /// <summary>Returns the choices in a request, such as "action=drain accept_loss".</summary>
    public static string DetailOf(object? request) =>
        string.Join(
            ' ',
            from field in FieldsOf(request)
            where field.Value is true || (field.Value is string { Length: > 0 } && DetailFields.Contains(field.Name))
            select field.Value is true ? field.Name : $"{field.Name}={field.Value}"
        );

    private static string Join(char separator, object? request, string[] names) =>
        string.Join(
            separator,
            from name in names
            from field in FieldsOf(request)
            where field.Name == name
            from text in TextsOf(field.Value)
            select text
        );

    private static IEnumerable<string> TextsOf(object? value) =>
        value switch
        {
            string { Length: > 0 } text => [text],
            long number and > 0 => [number.ToString(CultureInfo.InvariantCulture)],
            IEnumerable<string> texts => texts,
            _ => [],
        };

    private static IEnumerable<(string Name, object Value)> FieldsOf(object? request) =>
        request is IMessage message
            ? message.Descriptor.Fields.InFieldNumberOrder().Select(field => (field.Name, field.Accessor.GetValue(message)))
            : [];
}
