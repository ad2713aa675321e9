using System.Text.Json.Nodes;
using Google.Protobuf.Reflection;
using Pryvd.Membership;

namespace Pryvd.Web;

/// <summary>
/// Generates the OpenAPI document from the descriptors of the gRPC services, with one operation per method and one schema per
/// message.
/// </summary>
internal sealed class OpenApi
{
    private readonly JsonObject _paths = [];
    private readonly JsonObject _schemas = new() { ["Failure"] = Failure() };

    private OpenApi() { }

    public static string Generate(IEnumerable<JsonMethod> methods)
    {
        var document = new OpenApi();
        foreach (var method in methods)
        {
            document._paths[$"/v1/{method.Path}"] = new JsonObject
            {
                [method.NeedsBody ? "post" : "get"] = document.Operation(method),
            };
        }

        return new JsonObject
        {
            ["openapi"] = "3.0.3",
            ["info"] = new JsonObject { ["title"] = "pryvd", ["version"] = LocalNodeInfo.Version },
            ["servers"] = new JsonArray(new JsonObject { ["url"] = "/" }),
            ["security"] = new JsonArray(new JsonObject(), new JsonObject { ["token"] = new JsonArray() }),
            ["paths"] = document._paths,
            ["components"] = new JsonObject
            {
                ["schemas"] = document._schemas,
                ["securitySchemes"] = new JsonObject
                {
                    ["token"] = new JsonObject { ["type"] = "http", ["scheme"] = "bearer" },
                },
            },
        }.ToJsonString();
    }

    private JsonObject Operation(JsonMethod method)
    {
        var operation = new JsonObject
        {
            ["operationId"] = method.Path.Replace('/', '_'),
            ["tags"] = new JsonArray(method.Path.Split('/')[0]),
            ["responses"] = new JsonObject
            {
                ["200"] = Response(
                    method.Streams ? "One JSON message per line" : "Done",
                    method.Streams ? JsonApi.LinesContentType : JsonApi.ContentType,
                    SchemaOf(method.Reply)
                ),
                ["default"] = Response("What went wrong", JsonApi.ContentType, Reference("Failure")),
            },
        };
        if (method.NeedsBody)
        {
            operation["requestBody"] = new JsonObject { ["content"] = Content(JsonApi.ContentType, SchemaOf(method.Request)) };
        }
        else
        {
            operation["parameters"] = new JsonArray([
                .. JsonRequest
                    .Parameters(method.Request)
                    .Select(field =>
                        (JsonNode)
                            new JsonObject
                            {
                                ["name"] = field.Name,
                                ["in"] = "query",
                                ["schema"] = ValueSchema(field.Field),
                            }
                    ),
            ]);
        }

        return operation;
    }

    /// <summary>Returns a reference to the schema of a message, which is created on first use.</summary>
    private JsonObject SchemaOf(MessageDescriptor message)
    {
        var name = message.FullName[(message.File.Package.Length + 1)..];
        if (!_schemas.ContainsKey(name))
        {
            var properties = new JsonObject();
            _schemas[name] = new JsonObject { ["type"] = "object", ["properties"] = properties };
            foreach (var field in message.Fields.InDeclarationOrder())
            {
                properties[field.JsonName] = field switch
                {
                    { IsMap: true } => new JsonObject
                    {
                        ["type"] = "object",
                        ["additionalProperties"] = ValueSchema(field.MessageType.FindFieldByName("value")),
                    },
                    { IsRepeated: true } => new JsonObject { ["type"] = "array", ["items"] = ValueSchema(field) },
                    _ => ValueSchema(field),
                };
            }
        }

        return Reference(name);
    }

    /// <summary>Returns the schema of a single value in protobuf's JSON mapping.</summary>
    private JsonObject ValueSchema(FieldDescriptor field) =>
        field.FieldType switch
        {
            FieldType.Message => SchemaOf(field.MessageType),
            FieldType.Bool => Type("boolean"),
            FieldType.Double or FieldType.Float => Type("number"),
            FieldType.Int32 or FieldType.UInt32 or FieldType.SInt32 or FieldType.Fixed32 or FieldType.SFixed32 => Type("integer"),
            FieldType.Int64 or FieldType.UInt64 or FieldType.SInt64 or FieldType.Fixed64 or FieldType.SFixed64 => Type(
                "string",
                "int64"
            ),
            FieldType.Bytes => Type("string", "byte"),
            _ => Type("string"),
        };

    private static JsonObject Type(string type, string? format = null) =>
        format is null ? new() { ["type"] = type } : new() { ["type"] = type, ["format"] = format };

    private static JsonObject Reference(string name) => new() { ["$ref"] = $"#/components/schemas/{name}" };

    private static JsonObject Content(string type, JsonObject schema) =>
        new() { [type] = new JsonObject { ["schema"] = schema } };

    private static JsonObject Response(string description, string type, JsonObject schema) =>
        new() { ["description"] = description, ["content"] = Content(type, schema) };

    private static JsonObject Failure() =>
        new()
        {
            ["type"] = "object",
            ["properties"] = new JsonObject
            {
                ["error"] = new JsonObject
                {
                    ["type"] = "object",
                    ["properties"] = new JsonObject { ["code"] = Type("string"), ["message"] = Type("string") },
                },
            },
        };
}
