-- The action lua.holdfast asks Holdfast about a request, with the requirements in the variable txn.holdfast_check. It needs no changes.

-- These headers describe the visitor's connection and body, which the check doesn't get.
local not_forwarded = { "host", "connection", "upgrade", "expect", "content-length", "transfer-encoding" }

local function ask(txn)
    local headers = txn.http:req_get_headers()
    for _, name in ipairs(not_forwarded) do
        headers[name] = nil
    end
    headers["x-forwarded-for"] = { txn.sf:src() }
    headers["x-forwarded-host"] = { txn.sf:req_fhdr("host") }
    headers["x-forwarded-method"] = { txn.sf:method() }
    headers["x-forwarded-uri"] = { txn.sf:pathq() }
    local url = "http://127.0.0.1:8001/auth/check?" .. txn:get_var("txn.holdfast_check")
    return core.httpclient():get({ url = url, headers = headers, timeout = 10000 })
end

local function admit(txn, response)
    for name, values in pairs(response.headers) do
        -- Delete "authorization" if the application uses that header itself.
        if name:find("^x%-auth%-request%-") or name == "cookie" or name == "authorization" then
            txn.http:req_set_header(name, values[0])
        end
    end
    txn:set_var("txn.holdfast_allowed", true)
end

local function reject(txn, response)
    local reply = txn:reply({ status = response.status, body = response.body })
    for name, values in pairs(response.headers) do
        if name ~= "content-length" and name ~= "transfer-encoding" and name ~= "connection" then
            reply:add_header(name, values[0])
        end
    end
    txn:done(reply)
end

-- After a Lua error or a response that isn't handled here, haproxy.cfg shows the page about the outage.
core.register_action("holdfast", { "http-req" }, function(txn)
    local response = ask(txn)
    if response.status == 200 then
        admit(txn, response)
    elseif response.status >= 300 and response.status < 500 then
        reject(txn, response)
    end
end)
