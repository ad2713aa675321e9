using System.Text.Json.Nodes;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Microsoft.AspNetCore.Http;
using Pryvd.Model;
using Pryvd.Rpc;

namespace Pryvd.Web;

/// <summary>
/// Parses the request message of a call from the query string of a GET, such as ?limit=20&amp;mode.stale=true, or from the JSON
/// body of a POST.
/// </summary>
internal static class JsonRequest
{
    private static readonly JsonParser Parser = new(JsonParser.Settings.Default);

    public static async Task<IMessage> ReadAsync(HttpRequest request, MessageDescriptor type)
    {
        if (HttpMethods.IsPost(request.Method))
        {
            var text = await ReadBodyAsync(request);
            return Parse(text.Length == 0 ? "{}" : text, type);
        }

        var json = new JsonObject();
        foreach (var (name, value) in request.Query)
        {
            Set(json, type, name, value.ToString());
        }

        return Parse(json.ToJsonString(), type);
    }

    /// <summary>
    /// Returns the query parameters of a request type, one per field. Fields of nested messages use dotted names.
    /// </summary>
    public static IEnumerable<(string Name, FieldDescriptor Field)> Parameters(MessageDescriptor type) =>
        type
            .Fields.InDeclarationOrder()
            .Where(field => !field.IsRepeated)
            .SelectMany(field =>
                field.FieldType == FieldType.Message
                    ? Parameters(field.MessageType).Select(inner => ($"{field.JsonName}.{inner.Name}", inner.Field))
                    : [(field.JsonName, field)]
            );

    public static IEnumerable<string> Names(MessageDescriptor type) => Parameters(type).Select(parameter => parameter.Name);

    private static async Task<string> ReadBodyAsync(HttpRequest request)
    {
        try
        {
            using var body = new StreamReader(request.Body);
            return await body.ReadToEndAsync(request.HttpContext.RequestAborted);
        }
        catch (BadHttpRequestException exception)
        {
            throw Errors.Invalid($"The request cannot be read: {exception.Message}");
        }
    }

    private static IMessage Parse(string json, MessageDescriptor type)
    {
        try
        {
            return Parser.Parse(json, type);
        }
        catch (Exception exception)
            when (exception is InvalidProtocolBufferException or InvalidJsonException or ArgumentException)
        {
            throw Errors.Invalid($"This is not a valid {type.Name}: {exception.Message}");
        }
    }

    private static void Set(JsonObject json, MessageDescriptor type, string name, string value)
    {
        var segments = name.Split('.', 2);
        var field = type
            .Fields.InDeclarationOrder()
            .FirstOrDefault(known => !known.IsRepeated && (known.JsonName == segments[0] || known.Name == segments[0]));
        if (field is null || (field.FieldType == FieldType.Message) != (segments.Length == 2))
        {
            throw Errors.Invalid(
                $"Unknown parameter '{Clip.To(name, 80)}'. Valid parameters: {string.Join(", ", Names(type).DefaultIfEmpty("none"))}."
            );
        }

        if (segments.Length == 2)
        {
            Set((JsonObject)(json[field.JsonName] ??= new JsonObject()), field.MessageType, segments[1], value);
        }
        else
        {
            json[field.JsonName] = field.FieldType == FieldType.Bool && bool.TryParse(value, out var flag) ? flag : value;
        }
    }
}
